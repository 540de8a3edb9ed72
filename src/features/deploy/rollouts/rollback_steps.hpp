// The steps in which the nodes return when an unfinished rollout is undone. They are the rollout's own, the last one first, and
// `Rollout::kept_steps` says how many of them still wait.
//
// Pure. Threads: any.
#pragma once

#include <vector>

#include "deploy/rollouts/rollout.hpp"

namespace p2p {

/// Renumbers the steps, so that the nodes of `order` return in the order of their steps in it. Other nodes that the rollout has
/// reached return with the first of them.
void set_return_order(Rollout& rollout, const std::vector<RolloutNode>& order);

/// The nodes that the rollout has not reached, but that have another version than `before` wants, because an earlier rollout has
/// stopped halfway.
[[nodiscard]] std::vector<RolloutNode> nodes_with_abandoned_version(const Deployment& deployment);

/// Whether a node of the steps that are returning has not yet passed or failed a health check with the previous version.
[[nodiscard]] bool is_step_returning(const Deployment& deployment, const RolloutWatch::Look& look);

/// Call it when a step has returned. If the previous version has failed there, or a proxy could not load its new port, the copies
/// that still work keep their version, as canaries, or the account that the rollout gave them, and the rollback has no further steps.
void keep_working_copies(Deployment& deployment, const RolloutWatch::Look& look);

}  // namespace p2p
