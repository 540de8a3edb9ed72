// The entry point of the feature `events`.
#pragma once

#include "feature/feature.hpp"

namespace p2p {

class NodeMethods;

/// Sets `on_change`, which the node calls when its services have changed or LiveEvents has a new event.
[[nodiscard]] Installed install_events(NodeContext& node, NodeMethods& methods,
                                       std::function<void()>& on_change);

}  // namespace p2p
