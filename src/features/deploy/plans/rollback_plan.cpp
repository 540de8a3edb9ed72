#include "deploy/plans/rollback_plan.hpp"

#include <utility>

#include "deploy/plans/plan_nodes.hpp"
#include "deploy/rollouts/rollout.hpp"

namespace p2p {
namespace {

/// Undoes the rollout that is running or has stopped.
Deployment plan_stop(const Deployment& current, const FleetNodes& fleet, const Author& author) {
  Deployment next = current;
  roll_back(next, "by " + author.by);
  for (const FleetNode& node : fleet) {
    const RolloutNode* const planned = current.rollout.find(node.id);
    if (planned != nullptr && planned->step <= current.rollout.step && planned->before.empty() &&
        node.wanted(next).kind == Wanted::Kind::own_before)
      next.rollout.removes.push_back(node.id);
  }
  return next;
}

}  // namespace

Result<Deployment> plan_rollback(const Deployment& current, const FleetNodes& fleet, const Author& author) {
  if (current.rollout.is_rolling_back)
    return fail(Errc::conflict, current.service + " is already being rolled back");
  if (current.is_rolling() || current.rollout.status == RolloutStatus::failed)
    return plan_stop(current, fleet, author);
  const bool has_canaries = !current.canaries.empty();
  if (!has_canaries && current.history.empty())
    return fail(Error(Errc::conflict, "no previous version of " + current.service + " is known")
                    .with("hint", "p2p_admin deploy rm " + current.service + " removes it from all nodes"));
  Deployment next = current;
  next.canaries.clear();
  next.replace_on.clear();
  if (!has_canaries) {
    next.package = current.history.front().package;
    next.select = current.history.front().select;
    next.by_labels = current.history.front().by_labels;
    next.copies = current.history.front().copies;
    next.asked = current.history.front().asked;
    if (next.copies && current.is_exclusive()) next.copies->set_failover(current.failover().setting);
    if (auto held = next.copies ? choose_holders(&current, next, fleet) : NodesInPlan(); !held)
      return fail(held.error());
    next.history.erase(next.history.begin());
    // --replace was given for the nodes of the current selection.
    next.replace = current.replace && selector_value(next.select) == selector_value(current.select);
  }
  next.by = author.by;
  next.at = author.at;
  NodesInPlan chosen;
  for (const FleetNode& node : fleet)
    if (node.is_expected() && next.select.matches(node.row) &&
        (!has_canaries || current.canaries.contains(node.id)))
      chosen.push_back(&node);
  const Batch batch =
      next.has_program_that_stops_first() ? DeploymentRequest().batch : Batch{.number = 100, .percent = true};
  next.rollout = {.max_failures = chosen.size(),
                  .healthy_for = std::chrono::milliseconds(1),  // one passed check
                  .may_roll_back = false,
                  .nodes = steps_for(chosen, next, batch),
                  .removes = nodes_losing_service(current, next, fleet)};
  // Undoing canaries leaves the deployment's own nodes as they are.
  if (auto checked = has_canaries ? Result<void>() : check_can_be_tried(next, false, chosen, fleet); !checked)
    return fail(checked.error());
  std::vector<Deployment::Release> older = next.history;
  next = begin_rollout(&current, std::move(next));
  next.history = std::move(older);  // a further rollback continues from there
  return next;
}

}  // namespace p2p
