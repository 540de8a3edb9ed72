// JobRun: a job that other coordinators can continue, and one that this node continues for another.
#include <algorithm>
#include <utility>

#include "base/json/json.hpp"
#include "jobs/output/job_output_rows.hpp"
#include "jobs/running/job_run.hpp"
#include "model/byte_rows.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds share_retry_interval{500};
constexpr std::chrono::seconds join_retry_interval{5};
constexpr int failed_shares_before_notice = 6;  // an election takes less

}  // namespace

/// A job may wait for days, and by then its nodes have forgotten how their commands ended. The end of a restart lets
/// other jobs continue.
std::string JobRun::stop_state() const {
  const std::size_t ended =
      progress_.only_awaits_machines() || traits_.restarts_nodes ? progress_.ended_count() : 0;
  return job_.stopped_by + (job_.is_cancelled ? " cancelled" : "") +
         (ended > 0 ? " " + std::to_string(ended) : "") +
         (hold_count_ > 0 ? " holds " + std::to_string(hold_count_) : "");
}

void JobRun::share() {
  const bool has_ended = !job_.ended_at.empty() && !is_writing_;
  if (job_.group.empty() || is_sharing_ || share_timer_ != 0 || is_suspended_) return;
  if (known_ == SharedJobs::Known::never_sent && !is_group_saved_)
    return;  // after a restart it would run beside its copy
  const bool is_stored = known_ == SharedJobs::Known::stored,
             withdraws = is_stored && job_.ended_at.empty() && hooks_.shared->must_withdraw(job_);
  if (is_stored && unshared_.empty() && !has_ended && !withdraws && job_.group == hooks_.shared->group() &&
      ((stop_state() == shared_stop_state_ && provisional_.empty()) || !job_.ended_at.empty()))
    return;
  is_sharing_ = true;
  for (auto& [index, sharing] : provisional_) sharing = Sharing::sent;
  if (withdraws) shared_stop_state_ = "withdrawn";  // if that stays unconfirmed, the record is written again
  hooks_.shared->share(job_, text_, progress_, known_, withdraws,
                       [this, alive = std::weak_ptr(alive_), starts = std::exchange(unshared_, {}),
                        is_last = has_ended || withdraws, stop = stop_state(),
                        is_cancelled = job_.is_cancelled](SharedJobs::Outcome outcome) {
                         if (alive.expired() || is_suspended_) return;
                         is_sharing_ = false;
                         if (outcome == SharedJobs::Outcome::stored) {
                           shared_stop_state_ = stop;
                           is_cancel_shared_ = is_cancelled;
                         }
                         on_shared(outcome, starts, is_last);
                       });
}

void JobRun::on_shared(SharedJobs::Outcome outcome, const std::vector<std::size_t>& starts, bool is_last) {
  using Outcome = SharedJobs::Outcome;
  if (outcome == Outcome::stored && std::exchange(job_.is_joining, false) && job_.spec.wait_offline)
    needs_save_ = true;
  acknowledge({});
  if (outcome == Outcome::taken_over) return suspend();
  if (outcome == Outcome::stored) {
    known_ = SharedJobs::Known::stored;
    failed_shares_ = 0;
    show_shared_outcomes();
    send_starts(starts);
    if (is_last) leave_group();
  } else if (known_ == SharedJobs::Known::never_sent && outcome != Outcome::unconfirmed) {
    if (!is_last)
      add_notice_row(job_.node_id,
                     "this node reaches no majority of the coordinators, so no other one could continue this "
                     "job until it does",
                     pending_);
    send_starts(starts);
    leave_group();
  } else if (outcome == Outcome::missing) {
    give_up_unstarted(starts);
    leave_group();
  } else {
    if (known_ == SharedJobs::Known::never_sent) known_ = SharedJobs::Known::perhaps_stored;
    unshared_.insert(unshared_.end(), starts.begin(), starts.end());
    if (++failed_shares_ == failed_shares_before_notice)
      add_notice_row(job_.node_id,
                     "the job waits, because this node reaches no majority of the coordinators; commands "
                     "that have started continue",
                     pending_);
    after(share_timer_, share_retry_interval, [this] { share(); });
  }
  step();
  share();
}

/// Machines that were off when the job was planned are left out in every copy of it.
bool JobRun::successor_may_differ(const JobNode& node) const {
  const bool may_be_stored = !job_.group.empty() && (known_ != SharedJobs::Known::never_sent || is_sharing_);
  const bool is_planned = node.certainty == Certainty::was_off && !job_.spec.wait_offline;
  return may_be_stored && node.has_ended() && node.certainty != Certainty::ran && !is_planned;
}

void JobRun::show_shared_outcomes() {
  for (const auto& [index, sharing] : std::exchange(provisional_, {})) {
    if (sharing == Sharing::sent || job_.group.empty())
      add_state_row(job_.nodes[index], pending_);
    else
      provisional_[index] = sharing;
  }
}

JobNodeRow JobRun::shown_row(std::size_t index) const {
  if (!provisional_.contains(index)) return job_.nodes[index].row();
  JobNode node = job_.nodes[index];
  node.status = node.outcome() == "not_run" ? JobNodeStatus::waiting : JobNodeStatus::running;
  node.certainty = Certainty::ran;
  node.return_code.reset();
  node.error.clear();
  node.call = Value();
  node.waits_for = "a majority of the coordinators has not confirmed its outcome";
  return node.row();
}

void JobRun::hide_provisional_outcomes(JobSummary& shown) const {
  for (const auto& [index, sharing] : provisional_) {
    if (job_.nodes[index].has_failed()) --shown.failed_count;
    if (job_.nodes[index].outcome() == "unknown") --shown.unknown_count;
    if (!shown.nodes.empty()) shown.nodes[index] = shown_row(index);
  }
}

/// For a job that began without a majority, or before the cluster had three coordinators.
void JobRun::join_group() {
  if (!job_.group.empty() || hooks_.shared == nullptr || is_writing_ || !write_error_.empty() ||
      now() < next_join_ || !hooks_.shared->has_majority())
    return;
  next_join_ = now() + join_retry_interval;
  if (!hooks_.shared->may_join(job_)) return;
  job_.group = hooks_.shared->group();
  job_.is_joining = needs_save_ = true;
  known_ = SharedJobs::Known::never_sent;
  is_group_saved_ = false;
  flush();
}

void JobRun::leave_group() {
  job_.group.clear();
  show_shared_outcomes();
  needs_save_ = true;
  release_ended();
  send_starts(std::exchange(unshared_, {}));
}

/// Also those that were left out without the knowledge of the other coordinators.
void JobRun::give_up_unstarted(const std::vector<std::size_t>& starts) {
  std::set<std::size_t> marked(starts.begin(), starts.end());
  for (const std::size_t index : std::exchange(unshared_, {})) marked.insert(index);
  for (std::size_t i = 0; i < job_.nodes.size(); ++i) {
    JobNode& node = job_.nodes[i];
    const bool is_skipped = node.outcome() == "not_run" && provisional_.contains(i);
    if (node.status != JobNodeStatus::waiting && !marked.contains(i) && !is_skipped) continue;
    JobRecord::give_up(
        node,
        "this node was cut off from the other coordinators, and one of them may have continued the job");
    changed(i);
  }
}

/// Unless the machines themselves have reported all outcomes, the end holds only once no other coordinator can continue the job.
bool JobRun::is_end_settled() const {
  const auto is_open = [this](const JobNode& node) { return successor_may_differ(node); };
  return std::ranges::all_of(recalls_, [](const auto& each) { return each.second.is_over; }) &&
         std::ranges::none_of(job_.nodes, is_open);
}

// ---------------------------------------------------------------- the job of another coordinator

void JobRun::take_over(const std::string& from, bool is_recent) {
  const auto age = std::chrono::ceil<std::chrono::milliseconds>(
      calls_.loop.clock().wall() - WallTime(std::chrono::seconds(job_.started_seconds)));
  provisional_.clear();  // they come from the store
  shared_stop_state_ = stop_state();
  is_cancel_shared_ = job_.is_cancelled;
  add_notice_row(job_.node_id,
                 "the coordinator " + from + " is lost, and " + job_.node_id + " continues the job",
                 pending_);
  for (std::size_t i = 0; i < job_.nodes.size(); ++i) {
    JobNode& node = job_.nodes[i];
    if (node.status == JobNodeStatus::waiting) continue;
    if (node.has_ended() && node.certainty != Certainty::lost) {
      add_state_row(node, pending_);
      if (node.output_bytes == 0) continue;
      recalls_[i].read = {.id = node.id, .protocol_level = node.protocol_level};
      node.gaps.clear();
      update(i);
      make_command(i).resume();
      continue;
    }
    node.output_bytes = node.lines = 0;
    node.gaps.clear();
    update(i);
    add_state_row(node, pending_);
    MachineCall& command = make_command(i);
    if (job_.is_cancelled) command.cancel();
    const bool is_startable = is_recent && !node.has_ended() && job_.stopped_by.empty() &&
                              job_.spec.env.size() == 0 &&
                              node.instance == hooks_.shared->instance_of(node.id);
    is_startable ? command.take_over(start_params(i), std::max(age, {})) : command.resume();
  }
  feed_->expect_follower(now() + RemoteCommand::grace_after_restart);
  needs_save_ = needs_publishing_ = true;
  fail_nodes_without_env();
  step();
}

Result<void> JobRun::recover_output(std::string_view rows) {
  const auto not_yet = [] { return fail(Errc::unavailable, "the job cannot take this output yet"); };
  if (is_suspended_ || !write_error_.empty() || pending_.size() > JobLog::max_row_bytes) return not_yet();
  if (rows.empty())
    return log_->end() - log_->unwritten_bytes() >= recovered_until_ ? Result<void>() : not_yet();
  Result<void> result;
  const std::size_t before = pending_.size();
  for (; const auto row = first_byte_row(rows); rows.remove_prefix(row->size())) {
    const Value chunk = row->bytes.empty() ? Value() : json::parse(row->line).value_or(Value());
    const std::optional<std::size_t> index = progress_.find(text_in(chunk["node_id"]));
    if (!index) continue;
    JobNode& node = job_.nodes[*index];
    // What the machine itself may still deliver is waited for.
    const auto recall = recalls_.find(*index);
    const bool is_ahead = unsigned_in(chunk["offset"]) + row->bytes.size() > node.output_bytes;
    if (recall != recalls_.end() ? !recall->second.is_over : is_ahead && !node.has_ended())
      result = not_yet();
    else
      add_recovered_rows(chunk, row->bytes, node, pending_);
    update(*index);
  }
  if (pending_.size() == before) return result;
  recovered_until_ = std::max(log_->end(), flushed_until_) + pending_.size();
  needs_save_ = true;
  flush();
  return result;
}

void JobRun::end_recall(std::size_t index) {
  Recall& recall = recalls_[index];
  if (std::exchange(recall.is_over, true)) return;
  JobNode& node = job_.nodes[index];
  node.has_dropped_output = node.has_dropped_output || recall.read.has_dropped_output;
  node.gaps = recall.read.gaps;
  if (recall.read.output_bytes < node.output_bytes)
    node.gaps.emplace(recall.read.output_bytes, node.output_bytes);
  update(index);
  if (traits_.runs_in_task) unreleased_.push_back(index);
  needs_save_ = true;
  step();
}

}  // namespace p2p
