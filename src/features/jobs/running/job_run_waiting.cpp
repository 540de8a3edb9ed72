// JobRun: machines whose turn has come, but that cannot start or finish yet.
#include <algorithm>

#include <fmt/format.h>

#include "base/time/units.hpp"
#include "jobs/output/job_output_rows.hpp"
#include "jobs/running/job_run.hpp"

namespace p2p {
namespace {

/// Each try costs a save of the job and an audit record on the machine, so they become rarer.
constexpr std::chrono::milliseconds shortest_queue_pause{500}, longest_queue_pause{15'000};
constexpr std::chrono::seconds time_for_client{10}, time_for_listing{10};

}  // namespace

/// The machine keeps its place in the batch.
void JobRun::hold(std::size_t index, const StartObstacle& obstacle) {
  JobNode& node = job_.nodes[index];
  Hold& held = holds_[index];
  if (held.longest_wait != obstacle.longest_wait) {
    held = {.since = now(), .longest_wait = obstacle.longest_wait};
    add_notice_row(node.id, "waiting: " + obstacle.why, pending_);
  }
  const auto waited = std::chrono::ceil<std::chrono::milliseconds>(now() - held.since);
  held.next_try = now() + std::clamp(waited / 8, shortest_queue_pause, longest_queue_pause);
  if (waited >= obstacle.longest_wait) {
    node.leave_out(JobNodeStatus::failed,
                   fmt::format("not run after waiting {}: {}{}{}", rounded_text(obstacle.longest_wait),
                               obstacle.why, obstacle.remedy.empty() ? "" : "; ", obstacle.remedy));
  } else if (node.status != JobNodeStatus::waiting || node.waits_for != obstacle.why) {
    ++hold_count_;
    node.status = JobNodeStatus::waiting;
    node.waits_for = obstacle.why;
  } else {
    return;
  }
  changed(index);
}

void JobRun::queue_busy(std::size_t index, const std::string& refusal) {
  constexpr std::size_t max_refusal = 200;
  StartObstacle obstacle{"the machine is busy (" +
                         shortened(refusal.substr(0, refusal.find(';')), max_refusal) + ')'};
  if (job_.timeout().count() > 0) obstacle.longest_wait = job_.timeout();
  obstacle.longest_wait = std::max(obstacle.longest_wait, job_.wait_offline());
  hold(index, obstacle);
}

/// Returns the others.
std::vector<std::size_t> JobRun::hold_by_restart_rule(std::vector<std::size_t> nodes) {
  if (!follows_restart_rule() || nodes.empty()) return nodes;
  const JobMachines& machines = hooks_.machines();
  const OtherRestarts restarting(hooks_.restarting(job_.id), machines);
  std::erase_if(nodes, [&](std::size_t index) {
    JobNode& node = job_.nodes[index];
    const std::optional<StartObstacle> obstacle = obstacle_to_restart(node.id, machines, restarting);
    if (obstacle) hold(index, *obstacle);
    node.tunnels = std::max(node.tunnels, machines.tunnels_to(node.id));
    if (node.tunnels > 0) update(index);
    return obstacle.has_value();
  });
  return nodes;
}

bool JobRun::waits_for_client() {
  if (!job_.spec.is_attached || on_first_save_ || feed_->is_followed()) {
    unfollowed_since_.reset();
    return false;
  }
  unfollowed_since_ = unfollowed_since_.value_or(now());
  if (now() - *unfollowed_since_ < time_for_client) return true;
  job_.stopped_by = "client";
  needs_save_ = true;
  add_notice_row(job_.node_id,
                 "the job has stopped, because its client is gone; continue it with `jobs retry`", pending_);
  return true;
}

/// Returns whether the end has to wait. A machine that dials out responds a moment before its tunnel is listed, and its hub,
/// which may be next, must count that tunnel.
bool JobRun::await_tunnels(std::size_t index, const CommandEnd& end) {
  const JobNode& node = job_.nodes[index];
  if (!follows_restart_rule() || node.has_ended() || end.status != JobNodeStatus::done) return false;
  if (node.tunnels == 0 && !hooks_.machines()[node.id].dials_out) return false;
  if (hooks_.machines().tunnels_to(node.id) < node.tunnels)
    add_notice_row(node.id, "waiting for the machines behind this hub to reconnect", pending_);
  reconnecting_.insert_or_assign(
      index, Reconnecting{end, now() + (node.tunnels > 0 ? time_to_reconnect : time_for_listing)});
  return true;
}

/// Some machines may have been switched off meanwhile. If most are missing, the hub is the likely cause.
void JobRun::check_tunnels() {
  for (auto& [index, held] : std::exchange(reconnecting_, {})) {
    const std::size_t before = job_.nodes[index].tunnels,
                      back = hooks_.machines().tunnels_to(job_.nodes[index].id);
    const bool is_ready = before > 0 ? back >= before : !hooks_.machines()[job_.nodes[index].id].via.empty();
    if (!is_ready && now() < held.deadline && !job_.is_cancelled) {
      reconnecting_.emplace(index, std::move(held));
      continue;
    }
    const std::string missing = fmt::format(
        "the hub has restarted, but only {} of {} machines have reconnected to it; check `p2p_admin hub ls`",
        back, before);
    if (2 * back < before && !job_.is_cancelled) {
      held.end.status = JobNodeStatus::failed;
      held.end.error = missing;
    } else if (back < before) {
      held.end.note = missing;
    }
    wait_for_nodes_until_ = now() + RemoteCommand::grace_after_restart;  // for those that are late
    end_after_services(index, std::move(held.end));
  }
}

}  // namespace p2p
