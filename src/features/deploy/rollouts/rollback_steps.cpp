#include "deploy/rollouts/rollback_steps.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "model/value_text.hpp"

namespace p2p {
namespace {

enum class ReturnState { not_concerned, under_way, works, failed };

/// `Placed` is Deployment or Deployment::Before.
template <class Placed>
const std::string& package_for(const Placed& placed, const std::string& node) {
  const auto canary = placed.canaries.find(node);
  return canary != placed.canaries.end() ? canary->second : placed.package;
}

bool is_released(const Rollout& rollout, const RolloutNode& node) {
  return node.step <= rollout.step && node.step > rollout.kept_steps;
}

ReturnState return_state(const Deployment& deployment, const RolloutNode& node,
                         const NodeProgress& progress) {
  const std::string &rejected = deployment.rollout.package, &previous = package_for(deployment, node.id);
  if (progress.presence != NodeProgress::Presence::alive || progress.is_stopped() ||
      !progress.problem.empty())
    return ReturnState::not_concerned;
  if (std::ranges::count(deployment.rollout.inherited_on, node.id) > 0) return ReturnState::not_concerned;
  if (progress.has_report && progress.report.is_changing_account) return ReturnState::under_way;
  // With unchanged files, a copy may have to return to the node's account. Only its report says whether it does.
  const bool returns_account =
      previous == rejected && deployment.rollout.renews_account &&
      (!progress.has_report || progress.report.inherited_versions.contains(previous));
  // If only the selection was changed, only the added nodes have something to undo.
  if (previous == rejected && !returns_account &&
      (progress.is_selected || deployment.canaries.contains(node.id) || !node.before.empty()))
    return ReturnState::not_concerned;
  if (!progress.has_report)
    return node.outcome == RolloutNode::Outcome::skipped ? ReturnState::not_concerned
                                                         : ReturnState::under_way;
  const ServiceReport& report = progress.report;
  const bool has_rejected = !returns_account && (report.package == rejected || report.wanted == rejected);
  if (has_rejected || report.is_stopping) return ReturnState::under_way;
  switch (report.state) {
    case ServiceState::absent: return ReturnState::not_concerned;
    case ServiceState::failed:
      return report.readiness() == Readiness::disabled ? ReturnState::not_concerned : ReturnState::failed;
    case ServiceState::running: break;
    default: return ReturnState::under_way;
  }
  const bool has_other_version = progress.is_selected && !previous.empty() && report.package != previous;
  return has_other_version || report.healthy_for.count() == 0 ? ReturnState::under_way : ReturnState::works;
}

/// A failure of the previous version may lie with one machine, so not each of them stops the rollback.
///
///  1. The new version passes on web-1 and web-2, and fails on web-3, whose disk is broken.
///  2. The previous version fails on web-3 too. That says nothing about it, so web-2 returns.
///  3. It also fails on web-2, where the new version has migrated the data. So web-1 keeps the new version.
///
/// A service that stops first also keeps its last copies while the previous version works nowhere.
///
/// Returns the node whose failure stops it, or null.
const RolloutNode* node_that_stops_return(const Deployment& deployment, const RolloutWatch::Look& look) {
  const Rollout& rollout = deployment.rollout;
  const RolloutNode* failed = nullptr;
  std::size_t broken_by_return = 0;
  bool has_other_copy = false;
  for (const RolloutNode& node : rollout.nodes) {
    if (node.step > rollout.step && node.outcome == RolloutNode::Outcome::open && !node.before.empty())
      has_other_copy = true;
    if (!is_released(rollout, node)) continue;
    const ReturnState state = return_state(deployment, node, look(node.id));
    if (state == ReturnState::works) has_other_copy = true;
    if (state == ReturnState::works || state == ReturnState::not_concerned) continue;
    failed = &node;
    if (node.outcome == RolloutNode::Outcome::good && ++broken_by_return > rollout.max_failures)
      return failed;
  }
  return rollout.kept_steps == 1 && !has_other_copy && deployment.stops_first() ? failed : nullptr;
}

/// Why the remaining steps must not return; usually empty. A proxy that cannot load its list would lose their copies.
std::string reason_to_stop_return(const Deployment& deployment, const RolloutWatch::Look& look) {
  if (const RolloutNode* const failed = node_that_stops_return(deployment, look))
    return "the previous version does not work on " + failed->id + ", so it was not restored";
  const Rollout& rollout = deployment.rollout;
  for (const RolloutNode& node : rollout.nodes)
    if (is_released(rollout, node) && !look(node.id).report.proxy_failure.empty() &&
        changes_port(deployment, rollout.package, package_for(deployment, node.id)))
      return "a proxy cannot load its list, so the previous version was not restored";
  return {};
}

}  // namespace

void set_return_order(Rollout& rollout, const std::vector<RolloutNode>& order) {
  std::map<std::string, std::size_t> turns;
  std::size_t last = 1;
  for (const RolloutNode& node : order) {
    turns[node.id] = node.step;
    last = std::max(last, node.step);
  }
  rollout.steps = last;
  for (RolloutNode& node : rollout.nodes) {
    if (const auto turn = turns.find(node.id); turn != turns.end())
      node.step = last + 1 - turn->second;
    else
      node.step = node.step <= rollout.step ? last : last + node.step - rollout.step;
    rollout.steps = std::max(rollout.steps, node.step);
  }
  rollout.step = last;
}

std::vector<RolloutNode> nodes_with_abandoned_version(const Deployment& deployment) {
  std::vector<RolloutNode> nodes;
  if (!deployment.before) return nodes;
  for (const RolloutNode& node : deployment.rollout.nodes)
    if (node.step > deployment.rollout.step && node.outcome == RolloutNode::Outcome::open &&
        !node.before.empty() && node.before != package_for(*deployment.before, node.id))
      nodes.push_back(node);
  return nodes;
}

bool is_step_returning(const Deployment& deployment, const RolloutWatch::Look& look) {
  return std::ranges::any_of(deployment.rollout.nodes, [&](const RolloutNode& node) {
    return is_released(deployment.rollout, node) &&
           return_state(deployment, node, look(node.id)) == ReturnState::under_way;
  });
}

void keep_working_copies(Deployment& deployment, const RolloutWatch::Look& look) {
  Rollout& rollout = deployment.rollout;
  const std::string reason = reason_to_stop_return(deployment, look);
  if (reason.empty()) return;
  for (const RolloutNode& node : rollout.nodes) {
    if (node.step > rollout.kept_steps) continue;
    const NodeProgress progress = look(node.id);
    const ServiceReport& report = progress.report;
    if (!progress.has_report || !progress.is_selected || report.state != ServiceState::running) continue;
    const bool has_other_files = report.package != package_for(deployment, node.id);
    if (!has_other_files && !report.is_changing_account) continue;
    if (has_other_files) deployment.canaries[node.id] = report.package;
    rollout.kept_nodes.push_back(node.id);
  }
  if (rollout.kept_nodes.empty()) return;
  rollout.kept_steps = 0;
  rollout.error += fmt::format("; {} on {}", reason, names_text(rollout.kept_nodes));
}

}  // namespace p2p
