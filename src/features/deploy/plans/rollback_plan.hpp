// What `deploy rollback` would make of a service's entry in the table. The automatic rollback of a failed rollout is
// `stop_rollout` in rollouts/rollout.hpp.
//
// Pure. Threads: any.
#pragma once

#include "deploy/plans/deployment_plan.hpp"

namespace p2p {

/// Undoes an unfinished rollout if there is one, else the canaries, else the last deployment with its selection. With
/// `max_failures`, a rollback that has stopped is resumed instead of being undone.
[[nodiscard]] Result<Deployment> plan_rollback(const Deployment& current, const FleetNodes& fleet,
                                               const Author& author, const DeploymentRollback& request = {});

}  // namespace p2p
