// A deployment as GET /deployments shows it, with the state of the service on each of its nodes.
//
// Pure. Threads: any.
#pragma once

#include "deploy/fleet.hpp"

namespace p2p {

/// `stalled`: why the node that runs rollouts cannot store their progress; empty when it can.
[[nodiscard]] Value deployment_page(const Deployment& deployment, const FleetNodes& fleet,
                                    const std::string& stalled = {});

}  // namespace p2p
