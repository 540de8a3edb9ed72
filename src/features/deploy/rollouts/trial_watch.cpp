#include "deploy/rollouts/trial_watch.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "deploy/rollouts/rollback_steps.hpp"
#include "deploy/rollouts/rollout.hpp"

namespace p2p {
namespace {

/// A package that cannot be installed, a copy that is disabled or on hold, a missing lease and a node that is stopping say nothing about the version.
bool is_trying(const Deployment& deployment, const FleetNode& node, Instant now) {
  const ServiceReport* const report = node.report(deployment.service);
  return report != nullptr && !report->is_node_stopping && TrialWatch::is_watched(deployment, node) &&
         now - node.heard_at <= TrialWatch::longest_report_age &&
         report->package == deployment.rollout.package && is_about_rollout(*report, deployment) &&
         report->readiness() != Readiness::disabled && report->readiness() != Readiness::lacks_lease &&
         report->readiness() != Readiness::on_hold;
}

/// `tried`: the nodes that have installed the version. They return in batches, those on which it has failed first.
void fail_trial(Deployment& deployment, std::vector<RolloutNode> tried, const FleetNodes& fleet) {
  Rollout& rollout = deployment.rollout;
  std::ranges::sort(tried, {}, [](const RolloutNode& node) {
    return std::pair(node.outcome != RolloutNode::Outcome::failed, node.id);
  });
  std::vector<NodeToPlan> returning;
  for (RolloutNode& node : tried) {
    if (!returning.empty()) node.output.clear();
    if (const RolloutNode* const planned = rollout.find(node.id)) node.before = planned->before;
    std::erase_if(rollout.nodes, [&](const RolloutNode& each) { return each.id == node.id; });
    rollout.nodes.push_back(node);
    returning.push_back({.id = node.id, .folder = find_node(fleet, node.id)->folder});
  }
  set_return_order(rollout, plan_steps(returning, rollout.batch.value_or(Batch{1})));
  rollout.is_on_trial = false;
  deployment.before = deployment.before_trial();
  stop_rollout(deployment,
               fmt::format("the version was deployed while its machines were off, and has failed on {}: {}",
                           tried.front().id, tried.front().error));
}

}  // namespace

bool TrialWatch::is_watched(const Deployment& deployment, const FleetNode& node) {
  return !node.is_off && node.wanted(deployment) == Wanted{Wanted::Kind::package, deployment.rollout.package};
}

bool TrialWatch::advance(Deployment& deployment, const FleetNodes& fleet, Instant now) {
  Rollout& rollout = deployment.rollout;
  if (!rollout.is_on_trial) return false;
  if (std::exchange(deployed_at_, deployment.at) != deployment.at) copies_.clear();
  std::vector<RolloutNode> tried;
  for (const FleetNode& node : fleet) {
    if (is_trying(deployment, node, now))
      tried.push_back(judge(deployment, node));
    else
      copies_.erase(node.id);
  }
  const auto count = [&tried](RolloutNode::Outcome outcome) {
    return static_cast<std::size_t>(std::ranges::count(tried, outcome, &RolloutNode::outcome));
  };
  if (count(RolloutNode::Outcome::good) > 0) {
    rollout.is_on_trial = false;
    return true;
  }
  const std::size_t failures = count(RolloutNode::Outcome::failed);
  if (failures == 0 || (failures <= rollout.max_failures && failures < tried.size())) return false;
  fail_trial(deployment, std::move(tried), fleet);
  return true;
}

RolloutNode TrialWatch::judge(const Deployment& deployment, const FleetNode& node) {
  const ServiceReport& report = *node.report(deployment.service);
  const Instant at = node.heard_at;
  Readiness readiness = report.readiness();
  // The copy that is ready may be the previous version.
  if (readiness == Readiness::ready && (report.state != ServiceState::running || report.is_stopping))
    readiness = Readiness::starting;
  Copy& copy = copies_.try_emplace(node.id, Copy{readiness, at}).first->second;
  const bool is_held_up = readiness == Readiness::warming_up || readiness == Readiness::lacks_store ||
                          report.waits_for_calls ||
                          (readiness == Readiness::starting && node.drain != DrainStage::none);
  if (std::exchange(copy.readiness, readiness) != readiness || is_held_up) copy.since = at;
  if (readiness == Readiness::ready) copy.failed_at.reset();
  if (report.state == ServiceState::failed && !copy.failed_at) copy.failed_at = at;

  RolloutNode part{.id = node.id, .step = deployment.rollout.step};
  const auto age = at - copy.since;
  if (readiness == Readiness::ready) {
    if (age >= deployment.rollout.healthy_for && age >= time_to_settle)
      part.outcome = RolloutNode::Outcome::good;
    return part;
  }
  const bool has_failed =
      report.state == ServiceState::failed && at - copy.failed_at.value_or(at) >= time_to_settle;
  if (has_failed || (readiness == Readiness::unhealthy && age > longest_unhealthy) ||
      age > RolloutWatch::longest_start + deployment.extra_time()) {
    part.outcome = RolloutNode::Outcome::failed;
    part.error = report.error.empty() ? report.unready_reason() : report.error;
    if (part.error.empty()) part.error = "it has not become ready";
    part.output = report.output;
  }
  return part;
}

}  // namespace p2p
