// What the plans of deployments, rollbacks and removals have in common: which nodes get the service, in which steps, and
// which nodes lose it.
//
// Pure. Threads: any.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "deploy/table/fleet.hpp"
#include "fleet/broadcast_options.hpp"

namespace p2p {

using NodesInPlan = std::vector<const FleetNode*>;

[[nodiscard]] std::vector<std::string> ids_of(const NodesInPlan& nodes,
                                              const std::function<bool(const FleetNode&)>& is_meant);

/// Sets `next.select` to the holders of its copies, and returns them. Those of `current` are preferred.
[[nodiscard]] Result<NodesInPlan> choose_holders(const Deployment& current, Deployment& next,
                                                 const FleetNodes& fleet);

/// Assigns each node to a step of the rollout.
[[nodiscard]] std::vector<RolloutNode> steps_for(NodesInPlan chosen, const Deployment& next,
                                                 const Batch& batch);

/// Leaves the disabled copies out of the rollout's trial, provided that another node can try the version. They get its files, and
/// start it when they are enabled.
void skip_disabled_copies(Deployment& next, const FleetNodes& fleet);

/// The nodes that have the service, or would get it on their return, and will not have it once `next` is done.
[[nodiscard]] std::vector<std::string> nodes_losing_service(const Deployment& current, Deployment next,
                                                            const FleetNodes& fleet);

/// Without a live node to try the version on, a canary proves nothing, and removals would end the service.
[[nodiscard]] Result<void> check_can_be_tried(const Deployment& next, bool is_canary,
                                              const NodesInPlan& chosen, const FleetNodes& fleet);

}  // namespace p2p
