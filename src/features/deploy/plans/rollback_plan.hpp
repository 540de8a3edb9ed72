// What `deploy rollback` would make of a service's entry in the table. The automatic rollback of a failed rollout is
// `stop_rollout` in rollouts/rollout.hpp.
//
// Pure. Threads: any.
#pragma once

#include "deploy/plans/deployment_plan.hpp"

namespace p2p {

/// Undoes an unfinished rollout if there is one, else the canaries, else the last deployment with its selection. With
/// `max_failures`, a rollback that has stopped is resumed instead of being undone. With `to`, it returns to the last
/// deployment of that version, and forgets those in between. After a rollback, it requires `to`.
[[nodiscard]] Result<Deployment> plan_rollback(const Deployment& current, const FleetNodes& fleet,
                                               const Author& author, const DeploymentRollback& request = {});

/// Whether a rollback without `to` has something to undo. It has not after a rollback, whether automatic or requested.
[[nodiscard]] bool can_roll_back(const Deployment& current);

/// When the rollback `next` passes over kept versions, which cannot be restored afterwards. `current` may be null.
[[nodiscard]] std::optional<std::string> discarded_versions_note(const Deployment* current,
                                                                 const Deployment& next);

/// The packages that a rollback accepts as `to`.
[[nodiscard]] std::vector<std::string> rollback_targets(const Deployment& current);

}  // namespace p2p
