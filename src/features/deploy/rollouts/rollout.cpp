#include "deploy/rollouts/rollout.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "deploy/data/data_record.hpp"
#include "deploy/plans/stateful_plan.hpp"
#include "deploy/rollouts/rollback_steps.hpp"

namespace p2p {
namespace {

using Outcome = RolloutNode::Outcome;
using Presence = NodeProgress::Presence;

void end_node(RolloutNode& node, Outcome outcome, std::string error = {}) {
  node.outcome = outcome;
  node.error = std::move(error);
}

/// Only the first failure keeps its output.
void end_failed_node(RolloutNode& node, const Rollout& rollout, const ServiceReport& report) {
  if (rollout.count(Outcome::failed) == 0) node.output = report.output;
  end_node(node, Outcome::failed, report.error.empty() ? "the service is not running" : report.error);
}

/// A rollback is urgent, so its batches follow each other after one passed check. Only its end is watched for longer.
std::chrono::milliseconds time_to_stay_healthy(const Rollout& rollout) {
  return rollout.is_rollback && rollout.step < rollout.steps ? Rollout::one_check : rollout.healthy_for;
}

/// A proxy that cannot load its list reaches only the copies that have not been replaced:
///
///  1. web-1 starts the new version on a new port. nginx refuses its reload, and keeps the old ports.
///  2. The old version stops on web-1, and nginx uses web-2 and web-3.
///  3. If their steps followed, it would reach no copy. So web-1 counts as failed.
bool would_cut_off_proxy(const Deployment& deployment, const ServiceReport& report) {
  const Rollout& rollout = deployment.rollout;
  return !report.proxy_failure.empty() && std::ranges::any_of(rollout.nodes, [&](const RolloutNode& later) {
    return later.step > rollout.step && later.outcome == Outcome::open &&
           changes_port(deployment, later.before, rollout.package);
  });
}

/// A program fails if the table has no facts about it, because its address would never be listed for proxies.
void end_running_node(RolloutNode& node, const Deployment& deployment, const ServiceReport& report) {
  if (would_cut_off_proxy(deployment, report))
    return end_node(
        node, Outcome::failed,
        "the next batch would stop copies that a proxy still uses (repair it, or continue anyway with "
        "--batch 100% or --max-failures): " +
            report.proxy_failure);
  if (!report.is_program || deployment.programs.contains(report.package))
    return end_node(node, Outcome::good);
  end_node(node, Outcome::failed,
           "it is a program, but the coordinator could not read its package when it was deployed; upload the "
           "package "
           "first, then deploy again");
}

/// Whether the cause lies outside the version.
bool is_kept_from_running(Readiness readiness) {
  return readiness == Readiness::disabled || readiness == Readiness::on_hold ||
         readiness == Readiness::lacks_variable || readiness == Readiness::lacks_lease;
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

/// A rollback, and a deployment that only changes the selection, bring a version that has run before.
bool needs_trial(const Deployment& deployment) {
  const Rollout& rollout = deployment.rollout;
  return rollout.count(Outcome::good) == 0 && !rollout.is_canary && !rollout.is_rollback &&
         (!deployment.before || deployment.before->package != rollout.package);
}

/// Whether `next` takes the place of a version on trial, which then is none to return to.
bool replaces_trial(const Deployment& current, const Deployment& next) {
  return current.rollout.is_on_trial && !next.rollout.is_canary && !next.rollout.is_rollback &&
         (!current.history.empty() || next.package == current.package);
}

}  // namespace

bool is_about_rollout(const ServiceReport& report, const Deployment& deployment) {
  return report.wanted == deployment.rollout.package &&
         (report.attempt.empty() || report.attempt == deployment.at);
}

bool changes_port(const Deployment& deployment, const std::string& from, const std::string& to) {
  const auto old = deployment.programs.find(from), next = deployment.programs.find(to);
  if (from == to || old == deployment.programs.end() || !old->second.has_port) return false;
  return old->second.fixed_port == 0 || next == deployment.programs.end() ||
         next->second.fixed_port != old->second.fixed_port;
}

/// A rollout to four nodes in batches of two, with `max_failures` 0:
///
///  1. In step 1, web-1 and web-2 install the version. Both are healthy for `healthy_for`, so step 2 begins.
///  2. The version fails on web-3. That is one failure too many, so the rollout stops.
///  3. The table names the previous version again, and the nodes return to it.
///  4. When they have, the rollout ends as `rolled_back`.
bool RolloutWatch::advance(Deployment& deployment, const Look& look, Instant now) {
  Rollout& rollout = deployment.rollout;
  if (!deployment.is_rolling() || deployment.awaits_release()) return false;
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
    if (node.step > rollout.step || node.outcome == Outcome::failed) continue;
    const NodeProgress progress = look(node.id);
    if (node.step == rollout.step && node.outcome == Outcome::open) judge(node, deployment, progress, now);
    if (node.outcome == Outcome::good || node.outcome == Outcome::skipped)
      judge_again(node, deployment, progress, now);
    is_changed =
        is_changed || node.outcome == Outcome::failed;  // a success need not be saved, since it is seen again
    is_open = is_open || (node.step == rollout.step && node.outcome == Outcome::open) ||
              (rollout.step >= rollout.steps && awaits_report(node, progress, now));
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
  if (rollout.step < rollout.steps) {
    ++rollout.step;
    return true;
  }
  rollout.is_on_trial = needs_trial(deployment);
  end_rollout(deployment, RolloutStatus::done);
  return true;
}

/// Gives an open node its outcome, or leaves it open.
void RolloutWatch::judge(RolloutNode& node, const Deployment& deployment, const NodeProgress& progress,
                         Instant now) {
  judge_presence(node, progress, now);
  if (node.outcome != Outcome::open || !progress.has_report) return;
  judge_report(node, deployment, progress, now);
  if (node.outcome != Outcome::open) return;
  judge_start_time(node, deployment, progress.report, now);
}

/// A node that has passed or was skipped still answers for its copy.
///
///  1. web-1 passes in step 1. During step 3, its copy crashes and is started again.
///  2. web-1 reports it as failed from then on, so a new writer learns of the crash too.
///
/// A node that restarts or goes down says nothing about the version, unless a crash of the version would look the same.
void RolloutWatch::judge_again(RolloutNode& node, const Deployment& deployment, const NodeProgress& progress,
                               Instant now) {
  const ServiceReport& report = progress.report;
  const bool has_version = progress.has_report && report.package == deployment.rollout.package &&
                           is_about_rollout(report, deployment);
  if (progress.has_report) reported_[node.id] = now;
  if (progress.is_stopped() || (progress.has_report && report.state != ServiceState::starting))
    in_process_.erase(node.id);
  if (progress.is_stopped()) return;
  if (has_version && report.is_in_process && !progress.is_roaming) in_process_.insert(node.id);
  if (progress.presence == Presence::gone && node.outcome == Outcome::good && in_process_.contains(node.id))
    return end_node(node, Outcome::failed, std::string(crash_of_node));
  if (has_version && report.state == ServiceState::failed && !is_kept_from_running(report.readiness()))
    end_failed_node(node, deployment.rollout, report);
}

/// A writer that has just taken over must hear of a crash before it ends the rollout. A node that has restarted can tell
/// only once it has loaded the service.
bool RolloutWatch::awaits_report(const RolloutNode& node, const NodeProgress& progress, Instant now) const {
  if (node.outcome != Outcome::good || progress.is_roaming) return false;
  if (progress.has_report)
    return in_process_.contains(node.id) && progress.report.state == ServiceState::starting &&
           now - since_ <= longest_return;
  if (progress.presence != Presence::alive && progress.presence != Presence::unknown) return false;
  const auto last = reported_.find(node.id);
  return now - (last == reported_.end() ? since_ : last->second) <= longest_silence;
}

/// Whether a missing node counts against the version depends on when it went down.
///
///  1. web-1 and web-2 are in the same step.
///  2. web-1 is switched off before it reports the new package. It is skipped, and gets the version when it returns.
///  3. web-2 reports the new package, and then goes down. It has failed, because the service may have crashed its node.
///
/// A node that stops in an orderly way, as for a reboot, has not crashed. It is skipped whatever it has reported.
void RolloutWatch::judge_presence(RolloutNode& node, const NodeProgress& progress, Instant now) const {
  const auto age = now - since_;
  if (progress.presence == Presence::unsuitable)
    return end_node(node, Outcome::skipped, std::string(older_program));
  if (progress.is_stopped()) return end_node(node, Outcome::skipped, std::string(not_reachable));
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
  if (!progress.has_report && progress.presence == Presence::alive && !progress.is_roaming &&
      silence > longest_silence)
    end_node(node, Outcome::failed,
             fmt::format("the node has not responded for {} s; see its log", longest_silence.count()));
}

/// The node has failed if it does not accept the deployment or its service fails. It is good once that has been healthy for
/// long enough.
void RolloutWatch::judge_report(RolloutNode& node, const Deployment& deployment, const NodeProgress& progress,
                                Instant now) {
  const Rollout& rollout = deployment.rollout;
  const auto age = now - since_;
  const ServiceReport& report = progress.report;
  const bool has_package = report.package == rollout.package;
  if (has_package) reported_[node.id] = now;
  const bool knows_it = is_about_rollout(report, deployment);
  if (!knows_it && !progress.problem.empty()) return end_node(node, Outcome::failed, progress.problem);
  if (!knows_it && age > longest_unaware)
    return end_node(node, Outcome::failed,
                    fmt::format("the node has not accepted the deployment within {} s; see its log",
                                longest_unaware.count()));
  if (knows_it && report.state == ServiceState::failed) return end_failed_node(node, rollout, report);
  if (knows_it && has_package && report.state == ServiceState::running && !report.is_stopping &&
      report.healthy_for >= time_to_stay_healthy(rollout))
    end_running_node(node, deployment, report);
}

/// The node has failed if its service is not ready in time. The time starts again while the service warms up, waits for long
/// calls, is on hold or is being downloaded.
void RolloutWatch::judge_start_time(RolloutNode& node, const Deployment& deployment,
                                    const ServiceReport& report, Instant now) {
  const Rollout& rollout = deployment.rollout;
  const auto age = now - since_;
  const bool knows_it = is_about_rollout(report, deployment);
  if (knows_it && report.readiness() == Readiness::warming_up) warmed_at_[node.id] = now;
  if (report.readiness() == Readiness::on_hold) warmed_at_[node.id] = now;
  if (knows_it && report.waits_for_calls) warmed_at_[node.id] = now;  // their timeouts limit that wait
  if (knows_it && report.is_recovering) warmed_at_[node.id] = now;    // its node limits each start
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

/// A step has returned when the previous version has passed or failed on its reachable nodes, or after `longest_return`.
bool RolloutWatch::finish_return(Deployment& deployment, const Look& look, Instant now) {
  Rollout& rollout = deployment.rollout;
  const auto needs_more_time = [&](const RolloutNode& node) {
    const NodeProgress progress = look(node.id);
    return progress.has_report &&
           (progress.report.waits_for_calls || progress.report.readiness() == Readiness::warming_up ||
            progress.report.readiness() == Readiness::on_hold);
  };
  if (std::ranges::any_of(rollout.nodes, needs_more_time)) since_ = now;
  const bool is_late = now - since_ > longest_return + deployment.extra_time();
  if (!is_late && is_step_returning(deployment, look)) return false;
  // The next deployment would be refused while a cancelled release command is still stopping.
  if (const ReleaseRun* const run = deployment.active_release();
      !is_late && run != nullptr && look(run->node).has_report)
    return false;
  if (rollout.kept_steps == 0) {
    end_rollout(deployment, RolloutStatus::rolled_back);
    return true;
  }
  keep_working_copies(deployment, look);
  if (rollout.kept_steps > 0)
    --rollout.kept_steps;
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

/// A rollback returns to the last state that was complete.
///
///  1. Version 1 runs everywhere. Version 2 fails halfway, and is not rolled back.
///  2. Version 3 is deployed. It takes over the `before` of version 2, which names version 1.
///  3. If version 3 fails too, the nodes return to version 1.
Deployment begin_rollout(const Deployment* current, Deployment next) {
  if (current != nullptr && is_partial(*current))
    next.before = current->before;
  else if (current != nullptr && replaces_trial(*current, next))
    next.before = current->before_trial();
  else if (current != nullptr && !current->package.empty())
    next.before = {current->package, current->select,    current->history, current->canaries,
                   current->replace, current->by_labels, current->copies,  current->asked};
  if (current != nullptr) {
    next.epochs = current->epochs;
    next.release = current->active_release() != nullptr ? current->release : std::nullopt;
    next.claimed_nodes = current->claimed_nodes;
    next.files = current->files;
    next.unknown = current->unknown;
    keep_data_record(*current, next);
    next.programs.insert(current->programs.begin(), current->programs.end());
    for (const std::string& package : current->stop_first_packages)
      if (std::ranges::count(next.stop_first_packages, package) == 0)
        next.stop_first_packages.push_back(package);
    keep_stateful_record(*current, next);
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
  // Before the first step there is nothing to keep. But a rollback would also undo an earlier rollout that has stopped halfway,
  // and a failed release command must change no copy.
  const bool is_undone = deployment.awaits_release() ? nodes_with_abandoned_version(deployment).empty()
                                                     : deployment.rollout.may_roll_back;
  if (is_undone) return roll_back(deployment, std::move(why));
  deployment.rollout.removes.clear();
  deployment.rollout.error = std::move(why);
  end_rollout(deployment, RolloutStatus::failed);
}

/// The nodes return one step at a time.
///
///  1. Steps 1 and 2 have the new version, and it fails in step 3.
///  2. If all three steps returned at once, their copies would stop together. So `kept_steps` is 2, and only step 3 returns.
///  3. `finish_return` lowers `kept_steps` each time that a step has returned.
void roll_back(Deployment& deployment, std::string why) {
  Rollout& rollout = deployment.rollout;
  if (std::vector<RolloutNode> order = nodes_with_abandoned_version(deployment); !order.empty()) {
    // They return after the rollout's own nodes.
    for (const RolloutNode& node : rollout.nodes)
      if (node.step <= rollout.step) order.push_back({.id = node.id, .step = rollout.step + 1 - node.step});
    set_return_order(rollout, order);
  }
  if (deployment.before && rollout.step > 0) rollout.kept_steps = rollout.step - 1;
  const auto before = std::exchange(deployment.before, std::nullopt).value_or(Deployment::Before{});
  deployment.package = before.package;
  deployment.select = before.select;
  deployment.by_labels = before.by_labels;
  deployment.copies = before.copies;
  deployment.asked = before.asked;
  deployment.history = before.history;
  deployment.canaries = before.canaries;
  deployment.replace = before.replace;
  rollout.removes.clear();
  rollout.status = RolloutStatus::running;
  rollout.is_rolling_back = true;
  rollout.error = std::move(why);
}

}  // namespace p2p
