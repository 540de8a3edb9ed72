// The feature `settings`: a machine's side of `config set`, and the route that compares the settings of nodes.
//
// A new value is on trial until another node has reached this one while it was in effect: at once for a live setting, and
// after the next start for the others. If that fails, the node restores the old value.
//
// Threads: the main loop.
#pragma once

#include "config/managed_settings.hpp"
#include "feature/feature.hpp"

namespace p2p {

/// `store` outlives the feature. Without one, the node refuses changes.
[[nodiscard]] std::unique_ptr<Feature> install_node_settings(NodeContext& node, ManagedStore* store);
/// `read_own` responds with GET /config of this node, and either `stored` or `stored_error`.
void add_settings_comparison(NodeContext& node, const std::function<void(NodeDone)>& read_own);

}  // namespace p2p
