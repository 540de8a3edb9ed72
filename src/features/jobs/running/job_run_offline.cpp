// JobRun: a job that waits for machines that are off, and runs its command on each when it returns.
#include "base/time/units.hpp"
#include "jobs/output/job_output_rows.hpp"
#include "jobs/running/job_run.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds pause_after_unreachable_start{10};
constexpr std::chrono::minutes longest_wrong_clock{30};

}  // namespace

/// The wall clock may be wrong for a while, so it counts only when it has said so for some time, or the steady clock agrees.
bool JobRun::has_waited_enough() {
  const bool is_late = calls_.loop.clock().wall() >= job_.awaits_until();
  if (is_late != expires_at_.has_value()) has_looked_ = false;
  if (!is_late) {
    expires_at_.reset();
    return false;
  }
  const auto doubt = std::min<std::chrono::milliseconds>(longest_wrong_clock, job_.wait_offline() / 10);
  expires_at_ = expires_at_.value_or(std::min<Instant>(now() + doubt, created_at_ + job_.wait_offline()));
  return now() >= *expires_at_;
}

void JobRun::look_for_absent(const std::set<std::string>& changed_machines) {
  const bool has_expired = has_waited_enough();
  std::erase_if(retry_at_, [this](const auto& each) {
    if (each.second > now()) return false;
    to_look_for_.insert(each.first);
    return true;
  });
  if (!std::exchange(has_looked_, true) || has_expired)
    for (std::size_t i = 0; i < job_.nodes.size(); ++i) look_for(i, has_expired);
  for (const std::string& id : changed_machines)
    if (const auto index = progress_.find(id)) look_for(*index, has_expired);
  for (const std::size_t index : std::exchange(to_look_for_, {})) look_for(index, has_expired);
}

/// No machine starts while the clock is in doubt.
void JobRun::look_for(std::size_t index, bool has_expired) {
  JobNode& node = job_.nodes[index];
  if (node.status != JobNodeStatus::waiting || node.absence == Absence::none) return;
  const Absence absence =
      calls_.is_up(node.id) && !retry_at_.contains(index) && !expires_at_ ? Absence::returned : Absence::off;
  if (has_expired) {
    give_up_on(index, (node.is_awaited() ? "the machine did not return within "
                                         : "the machine has returned, but its batch did not begin within ") +
                          rounded_text(job_.wait_offline()));
  } else if (hooks_.is_forgotten(node.id)) {
    give_up_on(index, "the machine was off, and has been removed from the inventory");
  } else if (absence != node.absence) {
    node.absence = absence;
    holds_.erase(index);
    update(index);
    add_state_row(node, pending_);
  }
}

void JobRun::give_up_on(std::size_t index, const std::string& why) {
  job_.nodes[index].leave_out(JobNodeStatus::unreachable, "not run: " + why);
  job_.nodes[index].certainty = Certainty::was_off;
  changed(index);
}

/// For a machine that has gone off before its turn. False when the job does not wait for it.
bool JobRun::await_again(std::size_t index) {
  if (!job_.spec.wait_offline || has_waited_enough()) return false;
  job_.nodes[index].status = JobNodeStatus::waiting;
  job_.nodes[index].absence = Absence::off;
  holds_.erase(index);
  retry_at_[index] = now() + pause_after_unreachable_start;
  changed(index);
  return true;
}

/// Rules, labels and grants may have changed since the job was admitted.
bool JobRun::refuse_late_start(std::size_t index) {
  JobNode& node = job_.nodes[index];
  const Result<void> allowed = node.absence == Absence::none && granted_service(job_.by).empty()
                                   ? Result<void>()
                                   : hooks_.check_rights(job_, node.id);
  if (allowed) return false;
  node.leave_out(JobNodeStatus::failed, "not run: " + allowed.error().message());
  changed(index);
  return true;
}

}  // namespace p2p
