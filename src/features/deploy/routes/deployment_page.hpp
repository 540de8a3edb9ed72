// A deployment as GET /deployments shows it, with the state of the service on each of its nodes.
//
// Pure. Threads: any.
#pragma once

#include "deploy/routes/deployment_responses.hpp"
#include "deploy/table/fleet.hpp"

namespace p2p {

/// Of a deployment with copies, without those on drained nodes.
[[nodiscard]] std::size_t ready_copies(const Deployment& deployment, const FleetNodes& fleet);

/// `stalled`: why the node that runs rollouts cannot store their progress; empty when it can.
[[nodiscard]] DeploymentPage deployment_page(const Deployment& deployment, const FleetNodes& fleet,
                                             const std::string& stalled = {});

/// Adds `recent`. `deployment` may be null.
void add_recent_deployments(const Deployment* deployment, DeploymentPage& page);

/// Leaves only the live nodes that are not ready with the files that they should have, and those that are off and may
/// have a copy to remove.
void keep_unsettled_nodes(DeploymentPage& page);

/// `current` may be null.
void compare_deployments(const Deployment* current, const Deployment& planned, Differences& differences);

/// Why the deployment has fewer copies than it should; empty if it has not.
[[nodiscard]] std::string shortfall_of(const Deployment& deployment, const FleetNodes& fleet);

}  // namespace p2p
