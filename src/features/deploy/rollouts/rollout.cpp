#include "deploy/rollouts/rollout.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>

namespace p2p {
namespace {

using Outcome = RolloutNode::Outcome;
using Presence = NodeProgress::Presence;

void end_node(RolloutNode& node, Outcome outcome, std::string error = {}) {
  node.outcome = outcome;
  node.error = std::move(error);
}

/// A program without facts would never be listed.
void end_running_node(RolloutNode& node, const Deployment& deployment, const ServiceReport& report) {
  if (!report.is_program || deployment.programs.contains(report.package))
    return end_node(node, Outcome::good);
  end_node(node, Outcome::failed,
           "it is a program, but the coordinator could not read its package when it was deployed; upload the "
           "package "
           "first, then deploy again");
}

bool is_partial(const Deployment& deployment) {
  return deployment.is_rolling() || deployment.rollout.status == RolloutStatus::failed;
}

std::string failures_text(const Rollout& rollout) {
  const auto first = std::ranges::find(rollout.nodes, Outcome::failed, &RolloutNode::outcome);
  return fmt::format("{} of {} failed, and max_failures is {}; {}: {}", rollout.count(Outcome::failed),
                     rollout.nodes.size(), rollout.max_failures, first->id, first->error);
}

/// Why a rollout that is past its last step has failed; empty when it has not. One whose nodes were all off may succeed,
/// since they catch up, unless it is a canary or takes the service from a live node.
std::string final_failure(const Rollout& rollout, const RolloutWatch::Look& look) {
  if (rollout.nodes.empty() || rollout.count(Outcome::good) > 0) return {};
  const auto failed = std::ranges::find(rollout.nodes, Outcome::failed, &RolloutNode::outcome);
  if (failed != rollout.nodes.end())
    return fmt::format("the version failed on every node that was tried; for example, on {}: {}", failed->id,
                       failed->error);
  const auto is_live = [&](const std::string& id) { return look(id).presence == Presence::alive; };
  return rollout.is_canary || std::ranges::any_of(rollout.removes, is_live)
             ? "the version could not be tried on any of the selected nodes; check that they are alive and "
               "run a current release of p2p_admin, then deploy again"
             : "";
}

void end_rollout(Deployment& deployment, RolloutStatus status) {
  deployment.rollout.status = status;
  deployment.rollout.is_rolling_back = false;
  if (status != RolloutStatus::failed) deployment.before.reset();
}

/// The releases before `next`, as far as nodes keep their packages.
std::vector<Deployment::Release> history_before(const Deployment& next, const Deployment::Before& before) {
  Deployment kept{.service = {}, .package = next.package, .history = before.history};
  if (!before.package.empty())
    kept.history.insert(kept.history.begin(),
                        {before.package, before.select, before.by_labels, before.copies, before.asked});
  const auto placement = [](const auto& of) {  // the holders of copies change without a new release
    return of.copies ? Value::array({Value(of.copies->count), selector_value(of.copies->among)})
                     : selector_value(of.select);
  };
  std::erase_if(kept.history, [&](const Deployment::Release& release) {
    return release.package == next.package && placement(release) == placement(next);
  });
  while (kept.history.size() > Deployment::max_history || kept.previous().size() > Deployment::max_previous)
    kept.history.pop_back();
  return std::move(kept.history);
}

}  // namespace

bool RolloutWatch::advance(Deployment& deployment, const Look& look, Instant now) {
  Rollout& rollout = deployment.rollout;
  if (!deployment.is_rolling()) return false;
  const std::string now_watched = fmt::format("{} {} {} {} {}", rollout.package, deployment.at, rollout.step,
                                              rollout.is_rolling_back, rollout.kept_steps);
  if (std::exchange(watched_, now_watched) != now_watched) {
    since_ = now;
    reported_.clear();
    warmed_at_.clear();
    fetch_progress_.clear();
  }
  if (!rollout.nodes.empty() && std::exchange(last_node_, rollout.nodes.back().id) != rollout.nodes.back().id)
    since_ = now;  // a replacement has joined the step
  if (rollout.is_rolling_back) return finish_return(deployment, look, now);
  bool is_changed = false, is_open = false;
  for (RolloutNode& node : rollout.nodes) {
    if (node.step != rollout.step || node.outcome != Outcome::open) continue;
    judge(node, deployment, look(node.id), now);
    is_changed = is_changed || node.outcome == Outcome::failed;  // good ones are found again after a restart
    is_open = is_open || node.outcome == Outcome::open;
  }
  if (rollout.count(Outcome::failed) > rollout.max_failures)
    rollout.error = failures_text(rollout);
  else if (!is_open && rollout.step >= rollout.steps)
    rollout.error = final_failure(rollout, look);
  if (!rollout.error.empty()) {
    stop_rollout(deployment, rollout.error);
    return true;
  }
  if (is_open) return is_changed;
  if (rollout.step < rollout.steps)
    ++rollout.step;
  else
    end_rollout(deployment, RolloutStatus::done);
  return true;
}

/// A node that was gone before it got the version is left out. One that ends afterwards has failed: a service can take
/// its node with it.
void RolloutWatch::judge(RolloutNode& node, const Deployment& deployment, const NodeProgress& progress,
                         Instant now) {
  const Rollout& rollout = deployment.rollout;
  const auto age = now - since_;
  if (progress.presence == Presence::unsuitable)
    return end_node(node, Outcome::skipped, std::string(older_program));
  const auto last = reported_.find(node.id);
  const auto silence =
      progress.has_report ? Instant::duration() : now - (last == reported_.end() ? since_ : last->second);
  // The tunnel of a sleeping machine closes only after about `longest_silence`.
  if (progress.is_roaming && (progress.presence == Presence::gone || silence > 2 * longest_silence))
    return end_node(node, Outcome::skipped, std::string(not_reachable));
  if (progress.presence == Presence::gone) {
    if (reported_.contains(node.id))
      return end_node(node, Outcome::failed,
                      "the node went down after it received the new version; see its log for the cause");
    return end_node(node, Outcome::skipped, std::string(not_reachable));
  }
  if (progress.presence == Presence::unknown && age > longest_silence)
    return end_node(
        node, Outcome::skipped,
        "the node is not in the cluster's current list of nodes; it gets the new version when it reconnects");
  if (!progress.has_report) {
    if (progress.presence == Presence::alive && !progress.is_roaming && silence > longest_silence)
      end_node(node, Outcome::failed,
               fmt::format("the node has not responded for {} s; see its log", longest_silence.count()));
    return;
  }
  const ServiceReport& report = progress.report;
  const bool has_package = report.package == rollout.package;
  if (has_package) reported_[node.id] = now;
  // Otherwise the report is about the version before, or about an earlier try with this one.
  const bool knows_it =
      report.wanted == rollout.package && (report.attempt.empty() || report.attempt == deployment.at);
  if (!knows_it && !progress.problem.empty()) return end_node(node, Outcome::failed, progress.problem);
  if (!knows_it && age > longest_unaware)
    return end_node(node, Outcome::failed,
                    fmt::format("the node has not accepted the deployment within {} s; see its log",
                                longest_unaware.count()));
  if (knows_it && report.state == ServiceState::failed) {
    if (rollout.count(Outcome::failed) == 0) node.output = report.output;
    return end_node(node, Outcome::failed,
                    report.error.empty() ? "the service is not running" : report.error);
  }
  if (knows_it && has_package && report.state == ServiceState::running && !report.is_stopping &&
      report.healthy_for >= rollout.healthy_for)
    return end_running_node(node, deployment, report);
  if (knows_it && report.readiness() == Readiness::warming_up) warmed_at_[node.id] = now;
  if (knows_it && report.waits_for_calls) warmed_at_[node.id] = now;  // their timeouts limit that wait
  if (knows_it && report.fetch_progress > 0 &&
      std::exchange(fetch_progress_[node.id], report.fetch_progress) != report.fetch_progress)
    warmed_at_[node.id] = now;
  const std::string& why = report.error.empty() ? report.readiness_detail : report.error;
  const auto warmed = warmed_at_.find(node.id);
  if ((warmed == warmed_at_.end() ? age : now - warmed->second) >
      longest_start + rollout.healthy_for + deployment.extra_time())
    end_node(node, Outcome::failed,
             fmt::format("not ready after {} minutes: {}{}{}",
                         (longest_start + deployment.extra_time()) / std::chrono::minutes(1),
                         service_state_name(report.state), why.empty() ? "" : ", ", why));
}

/// It has ended when no node that can be reached has the version any more.
bool RolloutWatch::finish_return(Deployment& deployment, const Look& look, Instant now) {
  const Rollout& rollout = deployment.rollout;
  const auto waits_for_calls = [&](const RolloutNode& node) {
    const NodeProgress progress = look(node.id);
    return progress.has_report && progress.report.waits_for_calls;
  };
  if (std::ranges::any_of(rollout.nodes, waits_for_calls)) since_ = now;
  const bool is_late = now - since_ > longest_return + deployment.extra_time();
  const bool is_waiting = std::ranges::any_of(rollout.nodes, [&](const RolloutNode& node) {
    if (!rollout.has_reached(node.id) || node.step <= rollout.kept_steps || node.outcome == Outcome::skipped)
      return false;
    const NodeProgress progress = look(node.id);
    const auto canary = deployment.canaries.find(node.id);
    const bool keeps_it = canary != deployment.canaries.end() && canary->second == rollout.package;
    if (progress.presence != Presence::alive || !progress.problem.empty() || keeps_it) return false;
    // If only the selection was changed, only the added nodes have something to undo.
    if (deployment.package == rollout.package && (progress.is_selected || !node.before.empty())) return false;
    const ServiceState state = progress.report.state;
    return !progress.has_report || progress.report.package == rollout.package ||
           state == ServiceState::fetching || state == ServiceState::starting || progress.report.is_stopping;
  });
  if (is_waiting && !is_late) return false;
  if (rollout.kept_steps > 0)
    --deployment.rollout.kept_steps;
  else
    end_rollout(deployment, RolloutStatus::rolled_back);
  return true;
}

std::vector<RolloutNode> plan_steps(const std::vector<NodeToPlan>& chosen, const Batch& batch) {
  std::vector<NodeToPlan> nodes;
  for (const bool is_roaming : {false, true})
    std::ranges::copy_if(chosen, std::back_inserter(nodes), std::bind_front(std::equal_to(), is_roaming),
                         &NodeToPlan::is_roaming);
  const std::size_t size =
      batch.resolve(static_cast<std::size_t>(std::ranges::count(nodes, false, &NodeToPlan::is_off)), 1);
  std::vector<RolloutNode> planned;
  std::map<std::string, std::size_t> step_of_folder;
  std::size_t step = 1, in_step = 0;
  bool is_first_roaming = false;
  for (const NodeToPlan& node : nodes) {
    if (node.is_off) continue;
    const auto known = node.folder.empty() ? step_of_folder.end() : step_of_folder.find(node.folder);
    if (known != step_of_folder.end()) {
      planned.push_back({.id = node.id, .step = known->second, .before = node.before});
      if (known->second == step) ++in_step;
      continue;
    }
    const bool has_others_before = step == 1 && in_step > 0 && node.is_roaming && !is_first_roaming;
    if (planned.empty()) is_first_roaming = node.is_roaming;
    if (in_step >= size || has_others_before) {
      ++step;
      in_step = 0;
    }
    ++in_step;
    if (!node.folder.empty()) step_of_folder[node.folder] = step;
    planned.push_back({.id = node.id, .step = step, .before = node.before});
  }
  for (const NodeToPlan& node : nodes)
    if (node.is_off)
      planned.push_back({node.id, step, node.before, Outcome::skipped, std::string(not_reachable)});
  return planned;
}

Deployment begin_rollout(const Deployment* current, Deployment next) {
  if (current != nullptr && is_partial(*current))
    next.before = current->before;
  else if (current != nullptr && !current->package.empty())
    next.before = {current->package, current->select,    current->history, current->canaries,
                   current->replace, current->by_labels, current->copies,  current->asked};
  if (current != nullptr) {
    next.epochs = current->epochs;
    next.claimed_nodes = current->claimed_nodes;
    next.unknown = current->unknown;
    next.programs.insert(current->programs.begin(), current->programs.end());
  }
  if (next.before) next.history = history_before(next, *next.before);
  Rollout& rollout = next.rollout;
  if (!rollout.is_canary) rollout.package = next.package;
  rollout.status = RolloutStatus::running;
  rollout.step = 1;
  for (const RolloutNode& node : rollout.nodes) rollout.steps = std::max(rollout.steps, node.step);
  return next;
}

void stop_rollout(Deployment& deployment, std::string why) {
  if (deployment.rollout.may_roll_back) return roll_back(deployment, std::move(why));
  deployment.rollout.removes.clear();
  deployment.rollout.error = std::move(why);
  end_rollout(deployment, RolloutStatus::failed);
}

void roll_back(Deployment& deployment, std::string why) {
  // Otherwise all copies that have the new version would stop together.
  if (deployment.before && deployment.has_program_that_stops_first() && deployment.rollout.step > 0)
    deployment.rollout.kept_steps = deployment.rollout.step - 1;
  const auto before = std::exchange(deployment.before, std::nullopt).value_or(Deployment::Before{});
  deployment.package = before.package;
  deployment.select = before.select;
  deployment.by_labels = before.by_labels;
  deployment.copies = before.copies;
  deployment.asked = before.asked;
  deployment.history = before.history;
  deployment.canaries = before.canaries;
  deployment.replace = before.replace;
  deployment.rollout.removes.clear();
  deployment.rollout.status = RolloutStatus::running;
  deployment.rollout.is_rolling_back = true;
  deployment.rollout.error = std::move(why);
}

}  // namespace p2p
