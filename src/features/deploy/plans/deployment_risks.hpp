// The harm that a planned deployment would do, and that its request must accept (model/risk.hpp). Rollbacks and removals have
// no risks, because the user asks for their effect by name.
//
// Pure. Threads: any.
#pragma once

#include "deploy/routes/deployment_request.hpp"
#include "deploy/table/fleet.hpp"
#include "model/risk.hpp"

namespace p2p {

/// `next` is the plan that `request` makes of `current`, which may be null.
[[nodiscard]] Risks deployment_risks(const Deployment* current, const DeploymentRequest& request,
                                     const Deployment& next, const FleetNodes& fleet);

/// The selected machines, if a copy serves now and all of them are drained.
[[nodiscard]] std::vector<std::string> drained_successors(const Deployment& next, const FleetNodes& fleet);

}  // namespace p2p
