// The feature that checks whether this node and the others reach each other: on request, for `doctor`, and once after the
// start of a worker. It is in this folder because it probes gossip's ports itself.
#pragma once

#include <functional>
#include <string>

#include "access/access.hpp"
#include "feature/feature.hpp"

namespace p2p {

/// `warn` also writes to the terminal.
[[nodiscard]] Installed install_reachability(NodeContext& node, Loop& loop, const AccessFeature& access,
                                             std::function<void(const std::string&)> warn,
                                             std::function<void()> withdraw);

}  // namespace p2p
