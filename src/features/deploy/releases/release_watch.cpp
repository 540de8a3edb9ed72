#include "deploy/releases/release_watch.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "deploy/releases/release_plan.hpp"

namespace p2p {
namespace {

using ReleaseStatus = ReleaseRun::Status;

void stop_for_unknown_release(Deployment& deployment, std::string_view why) {
  stop_rollout(deployment,
               fmt::format("the outcome of the release command on {} is unknown: {}; check what it "
                           "has done before you deploy again",
                           deployment.release->node, why));
}

/// The machine may have been off when the rollout was planned. Now it can try the version.
void begin_first_step(Deployment& deployment) {
  deployment.rollout.step = 1;
  for (RolloutNode& node : deployment.rollout.nodes) {
    if (node.id != deployment.release->node || node.error != not_reachable) continue;
    node.outcome = RolloutNode::Outcome::open;
    node.error.clear();
  }
}

bool can_run_release(const NodeProgress& progress) {
  return progress.presence == NodeProgress::Presence::alive && !progress.is_stopped();
}

/// Null if all that may run the command are off.
const RolloutNode* other_release_machine(const Deployment& deployment, const RolloutWatch::Look& look) {
  const RolloutNode* const best = release_machine(deployment, [&](const std::string& id) {
    const NodeProgress progress = look(id);
    return ReleaseSite{.is_off = !can_run_release(progress),
                       .is_roaming = progress.is_roaming,
                       .has_data = progress.report.has_data};
  });
  return best != nullptr && can_run_release(look(best->id)) ? best : nullptr;
}

void end_release(Deployment& deployment, ReleaseStatus status, std::string error) {
  ReleaseRun& run = *deployment.release;
  run.status = status;
  run.error = std::move(error);
  if (const auto program = deployment.programs.find(run.package);
      program != deployment.programs.end() && status == ReleaseStatus::done)
    program->second.is_unreleased = false;
  if (!deployment.awaits_release()) return;
  if (status == ReleaseStatus::done)
    begin_first_step(deployment);
  else if (status == ReleaseStatus::failed)
    stop_rollout(deployment, fmt::format("the release command failed on {}: {}", run.node, run.error));
  else
    stop_for_unknown_release(deployment, run.error);
}

}  // namespace

const ReleaseRun* reported_release(const ServiceReport& report, const ReleaseRun& run) {
  return report.release && report.release->at == run.at ? &*report.release : nullptr;
}

std::chrono::milliseconds ReleaseWatch::time_to_prepare(const ReleaseRun& run) {
  return std::max<std::chrono::milliseconds>(run.timeout, RolloutWatch::longest_start);
}

bool ReleaseWatch::advance(Deployment& deployment, const RolloutWatch::Look& look, bool is_forgotten,
                           Instant now) {
  if (deployment.active_release() == nullptr) return false;
  ReleaseRun& run = *deployment.release;
  const std::string now_watched = fmt::format("{} {}", run.at, std::to_underlying(run.status));
  if (std::exchange(watched_, now_watched) != now_watched) since_ = heard_at_ = now;
  const NodeProgress progress = look(run.node);
  const ReleaseRun* const report = progress.has_report ? reported_release(progress.report, run) : nullptr;
  if (report != nullptr) heard_at_ = now;
  if (report != nullptr && !report->is_active()) {
    run.take_output_of(*report);
    end_release(deployment, report->status, report->error);
    return true;
  }
  return run.status == ReleaseStatus::preparing ? await_start(deployment, report, look, now)
                                                : await_end(deployment, is_forgotten, now);
}

/// The machine starts nothing until the table has its ticket, so it is safe to give up before that, or to choose
/// another machine.
bool ReleaseWatch::await_start(Deployment& deployment, const ReleaseRun* report,
                               const RolloutWatch::Look& look, Instant now) {
  ReleaseRun& run = *deployment.release;
  // A table from a backup may not know of the start.
  const bool has_started = report != nullptr && report->status == ReleaseStatus::running;
  if (has_started || (report != nullptr && !report->ticket.empty() && deployment.awaits_release())) {
    run.status = ReleaseStatus::running;
    run.ticket = report->ticket;
    return true;
  }
  const bool is_off = !can_run_release(look(run.node));
  if (is_off) heard_at_ = now;
  if (report != nullptr && look(run.node).report.readiness() == Readiness::on_hold) since_ = now;
  if (const RolloutNode* const other =
          is_off && deployment.awaits_release() ? other_release_machine(deployment, look) : nullptr) {
    run.node = other->id;
    return true;
  }
  std::string why;
  if (!deployment.awaits_release())
    why = "the deployment was cancelled";
  else if (now - heard_at_ > longest_silence)
    why = fmt::format("the node has not accepted it within {} s", longest_silence.count());
  else if (now - since_ > time_to_prepare(run))
    why = is_off ? fmt::format("{} has stayed off", release_machines_text(deployment))
                 : "the node has not received the package in time";
  if (why.empty()) return false;
  end_release(deployment, ReleaseStatus::failed, "it was not started, because " + why);
  return true;
}

/// Silence stops the rollout, but does not end the run:
///
///  1. web-1 starts a migration, and is cut off from the network. The migration continues.
///  2. After `longest_silence` the deployment is undone, and the user learns why.
///  3. The user deploys again. That is refused, since a second migration could run beside the first.
///  4. web-1 returns and reports the end, or the time passes after which it has stopped the command by itself.
bool ReleaseWatch::await_end(Deployment& deployment, bool is_forgotten, Instant now) const {
  const bool is_silent = now - heard_at_ > longest_silence;
  const bool is_late = now - since_ > deployment.release->timeout + time_to_launch + time_to_stop;
  if (is_silent && is_late)
    end_release(deployment, ReleaseStatus::unknown, "the node has reported no end within the time limit");
  else if (is_silent && is_forgotten)
    end_release(deployment, ReleaseStatus::unknown, "the machine is no longer in the cluster");
  else if (is_silent && deployment.awaits_release())
    stop_for_unknown_release(deployment,
                             fmt::format("the node has not responded for {} s", longest_silence.count()));
  else if (is_late && deployment.awaits_release())
    stop_for_unknown_release(deployment, "it has passed its time limit, and cannot be stopped");
  else
    return false;
  return true;
}

}  // namespace p2p
