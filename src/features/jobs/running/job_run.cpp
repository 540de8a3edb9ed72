#include "jobs/running/job_run.hpp"

#include <algorithm>

#include "audit/reserve_use.hpp"
#include "base/json/json.hpp"
#include "base/threads/pool_job.hpp"
#include "jobs/output/job_output_rows.hpp"

namespace p2p {
namespace {

constexpr std::size_t mib = std::size_t{1} << 20;
constexpr std::size_t max_unwritten = 8 * mib;  // in memory while the disk is full; further output is dropped
/// Of one read, and of rows that wait for the disk. Both together stay below the 1 MiB from which every buffer is mapped
/// anew (base/memory/returned_memory.hpp).
constexpr std::size_t max_read = std::size_t{448} << 10;
constexpr std::size_t min_read = std::size_t{8} << 10, max_reads_of_all_nodes = 32 * mib;
/// How far a follower may be behind until the commands wait for it.
constexpr std::uint64_t max_lag = 64 * mib;
/// What a follower has read from the log may still be in buffers, and is asked for again after a broken connection.
constexpr std::uint64_t resend_margin = 32 * mib;
/// Bytes of JobNode::call, for one node and for all: they are part of its record.
constexpr std::size_t max_call_row = std::size_t{64} << 10, max_call_rows = 8 * mib;
constexpr std::size_t max_error = 2000, max_errors = 3 * mib;  // the same for JobNode::error
constexpr std::chrono::seconds time_for_first_follower{10}, write_retry_interval{2};
constexpr std::chrono::milliseconds room_check_interval{10};

/// The job watches the credential itself, and must be able to stop its commands once that is revoked.
CallerPtr caller_of_job(const JobRecord& job) {
  Caller caller = job.by;
  caller.credential.reset();
  caller.rules.clear();  // each node names its own
  caller.job = job.id;
  caller.runbook = job.spec.runbook.name;
  return std::make_shared<const Caller>(std::move(caller));
}

}  // namespace

JobRun::JobRun(CommandCalls& calls, JobFiles files, JobRecord job, std::shared_ptr<JobLog> log, Hooks hooks)
    : calls_(calls),
      files_(std::move(files)),
      job_(std::move(job)),
      traits_(traits_of(job_.spec)),
      log_(std::move(log)),
      feed_(std::make_shared<JobFeed>(log_)),
      hooks_(std::move(hooks)),
      by_(caller_of_job(job_)),
      revocation_(calls.peers.revocations().watch(job_.by.credential, [this] { on_revoked(); })),
      commands_(job_.nodes.size()),
      is_end_published_(!job_.ended_at.empty() && job_.group.empty()) {
  for (std::size_t i = 0; i < job_.nodes.size(); ++i)  // the file does not say which ones were shared
    if (successor_may_differ(job_.nodes[i])) provisional_[i] = Sharing::unsent;
  if (is_end_published_) feed_->end(to_response(summary(true)));
}

JobRun::~JobRun() { suspend(); }

void JobRun::start(std::function<void(Result<void>)> saved) {
  on_first_save_ = std::move(saved);
  known_ = SharedJobs::Known::never_sent;
  job_.is_joining = !job_.group.empty();
  feed_->expect_follower(now() + time_for_first_follower);
  for (std::size_t i = 0; i < job_.nodes.size(); ++i)
    if (job_.nodes[i].has_ended() || job_.nodes[i].is_awaited()) changed(i);
  needs_save_ = true;  // also if no machine may start yet
  mark_due();
  step();
}

void JobRun::acknowledge(const Result<void>& saved) {
  if (on_first_save_) std::exchange(on_first_save_, nullptr)(saved);
}

void JobRun::resume() {
  expires_at_ = now();  // a deadline that has passed while the node was off is no jump of the clock
  if (job_.is_joining) known_ = SharedJobs::Known::perhaps_stored;
  wait_for_nodes_until_ = now() + RemoteCommand::grace_after_restart;
  for (std::size_t i = 0; i < job_.nodes.size(); ++i) {
    if (job_.nodes[i].status != JobNodeStatus::running && job_.nodes[i].certainty != Certainty::lost)
      continue;
    MachineCall& command = make_command(i);
    if (job_.is_cancelled) command.cancel();
    command.resume();
  }
  if (!is_running()) return;
  feed_->expect_follower(wait_for_nodes_until_);
  needs_save_ = needs_publishing_ = true;
  fail_nodes_without_env();
  step();
}

void JobRun::fail_nodes_without_env() {
  if (job_.spec.env.size() == 0 || !job_.stopped_by.empty()) return;
  for (std::size_t i = 0; i < job_.nodes.size(); ++i) {
    if (job_.nodes[i].status != JobNodeStatus::waiting) continue;
    job_.nodes[i].leave_out(JobNodeStatus::failed,
                            "not run: the node that stores the job was restarted or lost, and the values of "
                            "--env are never stored; "
                            "export the same variables in your shell, then use `jobs retry`");
    changed(i);
  }
}

void JobRun::cancel(bool is_reported) {
  job_.is_cancelled = true;
  if (job_.ended_at.empty() && job_.stopped_by.empty()) {
    job_.stopped_by = "cancel";
    job_.owes_report = job_.owes_report && is_reported;
  }
  for (const auto& command : commands_)
    if (command != nullptr) command->cancel();
  proceed();
  if (!job_.ended_at.empty() && !job_.has_undelivered_cancel()) return;
  needs_save_ = true;
  step();
}

void JobRun::tick(const std::set<std::string>& changed_machines) {
  if (job_.ended_at.empty() || guard_.has_claims()) send_claims();
  if (is_suspended_ || on_first_save_ || !job_.ended_at.empty()) return;
  join_group();
  if (job_.spec.wait_offline && !is_writing_) share();  // its group may be ending
  if (!job_.spec.wait_offline && holds_.empty() && reconnecting_.empty() && !unfollowed_since_) return;
  if (job_.spec.wait_offline) look_for_absent(changed_machines);
  check_tunnels();
  step();
}

bool JobRun::save_successor(const std::string& id) {
  if (std::exchange(job_.successor, id) != id) needs_save_ = true;
  flush();
  return !is_writing_ && write_error_.empty();
}

void JobRun::settle_report() {
  job_.owes_report = is_running();
  job_.reported_count = job_.unsuccessful_count();
  needs_save_ = true;
  flush();
}

void JobRun::on_revoked() {
  if (job_.is_cancelled) return;
  if (is_running() && hooks_.on_revoked) hooks_.on_revoked(job_);
  cancel();
}

void JobRun::suspend() {
  is_suspended_ = true;
  for (Executor::TimerId* timer : {&batch_timer_, &room_timer_, &retry_timer_, &share_timer_})
    calls_.loop.cancel(std::exchange(*timer, 0));
  for (auto& command : commands_) command.reset();
}

void JobRun::remove_files() {
  const auto remove = [files = files_, id = job_.id, log = log_] { files.remove(id, *log); };
  if (!calls_.loop.run_blocking(remove)) remove();
}

JobSummary JobRun::summary(bool with_nodes) const {
  JobSummary shown = job_.summary(with_nodes);
  hide_provisional_outcomes(shown);
  if (is_running()) {
    shown.status = "running";
    shown.ended_at.reset();
  }
  const bool has_lost_rows = !is_writing_ && log_->end() < job_.log_end;
  shown.is_output_complete = log_->begin() == log_->origin() && !has_lost_rows &&
                             std::ranges::none_of(job_.nodes, &JobNode::lacks_output);
  if (job_.spec.env.is_object())
    for (const Member& variable : job_.spec.env.as_object()) shown.env.push_back(variable.first);
  shown.is_cancel_pending = is_running() && job_.is_cancelled && !job_.group.empty() && !is_cancel_shared_;
  if (is_running() && hooks_.shared != nullptr && !hooks_.shared->group().empty())
    shown.is_shared = job_.group == hooks_.shared->group() && !job_.is_joining;
  shown.write_error = write_error_;
  return shown;
}

void JobRun::after(Executor::TimerId& timer, std::chrono::milliseconds pause, std::function<void()> action) {
  if (timer != 0 || is_suspended_) return;
  timer = calls_.loop.post_at(now() + pause, [&timer, action = std::move(action)] {
    timer = 0;
    action();
  });
}

// ---------------------------------------------------------------- commands

/// After each change: starts what is due, and ends the job when nothing is left.
void JobRun::step() {
  if (is_suspended_) return;
  for (const std::size_t skipped : progress_.apply_stop_rules()) changed(skipped);
  const auto wait = job_.spec.batch_wait;
  if (wait.count() == 0 && !is_writing_)  // else `on_written` steps again, once for all changes until then
    mark_due();
  else if (wait.count() > 0 && batch_timer_ == 0 && !guard_.holds_back() && !progress_.due().empty())
    after(batch_timer_, wait, [this] {
      mark_due();
      flush();
    });
  if (progress_.is_over()) {
    job_.end(rfc3339(calls_.loop.clock().wall()));
    job_.spec.env = env_without_values(job_.spec);
    if (guard_.has_claims()) send_claims();  // releases them
  }
  flush();
}

void JobRun::mark_due() {
  std::vector<std::size_t> due = progress_.due();
  std::erase_if(
      due, [this](std::size_t index) { return holds_.contains(index) && now() < holds_[index].next_try; });
  if (!due.empty() && (waits_for_client() || (job_.spec.wait_offline && !write_error_.empty()))) due.clear();
  for (const std::size_t index : hold_for_services(hold_by_restart_rule(std::move(due)))) {
    if (refuse_late_start(index)) continue;
    job_.nodes[index].status = JobNodeStatus::running;
    job_.nodes[index].protocol_level = calls_.protocol_level(job_.nodes[index].id);
    if (!job_.group.empty()) job_.nodes[index].instance = hooks_.shared->instance_of(job_.nodes[index].id);
    update(index);
    unsent_.push_back(index);
    needs_save_ = true;
  }
}

Value JobRun::start_params(std::size_t index) const {
  return kind_of(job_.spec).call_params(job_, job_.nodes[index]);
}

/// The job may have been stopped while the record was written, and another coordinator may have begun a restart.
void JobRun::send_starts(const std::vector<std::size_t>& nodes) {
  for (const std::size_t index : hold_by_restart_rule(nodes)) {
    if (job_.stopped_by.empty()) {
      add_state_row(job_.nodes[index], pending_);
      make_command(index).start(start_params(index));
    } else {
      job_.skip(job_.nodes[index]);
      changed(index);
    }
  }
}

MachineCall& JobRun::make_command(std::size_t index) {
  RemoteCommandListener& listener = *this;
  // A machine may wait for locks before it reboots, so only it knows when its time is up.
  const auto timeout = traits_.reboots ? std::chrono::milliseconds(0) : job_.timeout();
  commands_[index] = kind_of(job_.spec).make_call(
      calls_,
      MachineCall::Where{job_.id, index, by_, timeout, wait_for_nodes_until_,
                         job_.spec.time_to_return.value_or(traits_.time_to_return),
                         job_.spec.wait_offline.has_value(), job_.trace},
      recalls_.contains(index) ? recalls_[index].read : job_.nodes[index], listener);
  return *commands_[index];
}

void JobRun::update(std::size_t index) {
  progress_.update(index);
  text_.update(index);
  if (const JobNode& node = job_.nodes[index]; has_looked_ && node.status == JobNodeStatus::waiting)
    to_look_for_.insert(index);
}

void JobRun::changed(std::size_t index) {
  update(index);
  needs_save_ = needs_publishing_ = true;
  if (successor_may_differ(job_.nodes[index])) {
    provisional_[index] = Sharing::unsent;
    return;
  }
  provisional_.erase(index);
  add_state_row(job_.nodes[index], pending_);
}

void JobRun::on_output(std::size_t index, const Value& item) {
  const auto recall = recalls_.find(index);
  if (recall != recalls_.end() && recall->second.is_over) return;  // its gaps are settled
  add_output_rows(item, recall != recalls_.end() ? recall->second.read : job_.nodes[index],
                  log_->unwritten_bytes() < max_unwritten, pending_);
  update(index);
  if (item.find("ended") == nullptr) flush();  // else `on_end` follows, and both are written together
}

void JobRun::on_end(std::size_t index, CommandEnd end) {
  if (recalls_.contains(index)) return end_recall(index);
  if (end.was_never_sent && await_again(index)) return step();
  if (end.is_busy && end.is_locked)
    hold(index, {shortened(end.error, max_error), traits_.time_for_locks,
                 "raise --timeout, or use `jobs retry --force`"});
  else if (end.is_busy)
    queue_busy(index, end.error);
  else if (!await_tunnels(index, end))
    end_after_services(index, std::move(end));
  step();
}

void JobRun::record_end(std::size_t index, CommandEnd end) {
  JobNode& node = job_.nodes[index];
  node.status = end.status;
  node.certainty = end.certainty;
  node.return_code = end.return_code;
  node.duration_ms = end.duration_ms;
  node.changes = end.changes;
  node.add_warnings(end.warnings);
  if (end.certainty == Certainty::not_run || end.has_skipped_reboot) node.warnings.clear();
  if (const std::size_t size = end.call.is_null() ? 0 : json::dump(end.call).size();
      size <= std::min(max_call_row, max_call_rows / job_.nodes.size()))
    node.call = std::move(end.call);
  else
    end.note = "the machine's full response is too large to keep; its outcome and output are kept";
  if (end.certainty == Certainty::lost && !traits_.lost_error.empty() && !job_.is_cancelled)
    end.error = traits_.lost_error;
  node.error = shortened(std::move(end.error), std::min(max_error, max_errors / job_.nodes.size()));
  if (traits_.runs_in_task) unreleased_.push_back(index);
  if (!end.note.empty()) add_notice_row(node.id, shortened(std::move(end.note), max_error), pending_);
  changed(index);
}

/// A job that has ended does not run again: there the outcome stays unknown until the command's end.
void JobRun::on_found(std::size_t index) {
  if (!job_.ended_at.empty() || recalls_.contains(index)) return;
  JobNode& node = job_.nodes[index];
  node.status = JobNodeStatus::running;
  node.certainty = Certainty::ran;
  node.error.clear();
  changed(index);
}

void JobRun::on_started(std::size_t index) {
  if (!traits_.has_input || recalls_.contains(index)) return;
  job_.nodes[index].accepts_input = true;
  update(index);
  add_state_row(job_.nodes[index], pending_);
  flush();
}

void JobRun::on_warning(std::size_t index, const std::string& text) {
  // The warning about the sandbox concerns the command's text, so every node would repeat it.
  const auto* const command = std::get_if<CommandJob>(&job_.spec.work);
  if (command != nullptr && !command->account && !command->service &&
      std::exchange(has_sandbox_warning_, true))
    return;
  add_notice_row(job_.nodes[index].id, "warning: " + shortened(text, max_error), pending_);
  flush();
}

void JobRun::on_away(std::size_t index) {
  if (recalls_.contains(index)) return end_recall(index);
  add_notice_row(job_.nodes[index].id, traits_.away_notice, pending_);
  flush();
}

std::size_t JobRun::room() {
  // A machine keeps only so much of what was read, for the case that this node crashes before it is in the log.
  const std::uint64_t unlogged = pending_.size() + flushed_until_ - std::min(flushed_until_, log_->end());
  if (pending_.size() >= max_read || (is_writing_ && unlogged >= 2 * max_read)) {
    owes_room_ = true;
    return 0;  // `on_written` proceeds
  }
  const std::optional<std::uint64_t> slowest = feed_->slowest_position(now());
  // What a cancelled command still has to send is bounded, and its end must not wait for a reader.
  if (!slowest || job_.is_cancelled || log_->end() < std::max(*slowest, log_->begin()) + max_lag)
    return std::clamp(max_reads_of_all_nodes / job_.nodes.size(), min_read, max_read);
  owes_room_ = true;
  after(room_timer_, room_check_interval, [this] { proceed(); });
  return 0;
}

void JobRun::proceed() {
  if (room() == 0 || !std::exchange(owes_room_, false)) return;
  for (const auto& command : commands_)
    if (command != nullptr) command->proceed();
}

// ---------------------------------------------------------------- writing

void JobRun::flush() {
  if (is_writing_ || (pending_.empty() && !needs_save_)) return;
  is_writing_ = true;
  flushed_until_ = log_->end() + pending_.size();
  std::string record;
  bool is_change = false;
  std::vector<std::size_t> ended;
  if (std::exchange(needs_save_, false)) {
    job_.log_end = std::max(job_.log_end, log_->end() + pending_.size());
    record = text_.take_change();
    if (journal_->has_room(record.size())) is_change = may_append_ = may_append_ || files_.may_append(job_);
    if (!is_change) record = text_.whole(job_.saved_state());
    ended = std::exchange(unreleased_, {});
  }
  const std::uint64_t slowest = feed_->slowest_position(now()).value_or(UINT64_MAX);
  run_on_pool(
      calls_.loop, alive_,
      [log = log_, files = files_, id = job_.id, rows = std::exchange(pending_, {}),
       record = std::move(record), is_change, journal = journal_,
       may_use_spare = !is_unattended(job_.by.subject),
       stops = !job_.spec.wait_offline || !job_.stopped_by.empty() || (on_first_save_ && !is_group_saved_),
       ended = std::move(ended), needed_from = slowest - std::min(slowest, resend_margin)] {
        Written written{.rows = log->append(rows, needed_from, may_use_spare),
                        .record = {},
                        .has_record = !record.empty(),
                        .ended = ended};
        if (written.has_record)
          written.record = is_change ? journal->append(record) : journal->replace(record);
        if (may_use_spare && !is_change) written.record = files.retry_in_spare(written.record, id, record);
        if (!written.record && stops) written.record.error().with("is_marked", files.mark_stopped(id));
        return written;
      },
      [this, starts = std::exchange(unsent_, {})](const Written& written) { on_written(written, starts); });
}

void JobRun::on_written(const Written& written, const std::vector<std::size_t>& starts) {
  is_writing_ = false;
  if (on_first_save_ && !is_group_saved_ && !written.record) {
    suspend();
    acknowledge(written.record);
  }
  if (written.has_record && written.record) is_group_saved_ = true;
  if (job_.group.empty() || is_suspended_) acknowledge({});  // else when the other coordinators have it too
  if (is_suspended_) return;
  if (!written.rows || !written.record)
    on_write_error(written);
  else if (written.has_record)
    write_error_.clear();
  if (written.record) releasable_.insert(releasable_.end(), written.ended.begin(), written.ended.end());
  release_ended();
  if (!written.record && job_.spec.wait_offline)
    for (const std::size_t index : starts) {
      job_.nodes[index].status = JobNodeStatus::waiting;
      update(index);
    }
  else if (job_.group.empty() || !written.record)
    send_starts(starts);
  else
    unshared_.insert(unshared_.end(), starts.begin(), starts.end());
  if (is_end_published_ && recovered_until_ > 0) feed_->end(to_response(summary(true)));
  feed_->wake();
  proceed();
  step();
  share();
  if (!job_.ended_at.empty() && job_.group.empty()) text_.shrink();
  if (!job_.ended_at.empty() && !is_writing_ && is_end_settled() && std::exchange(needs_publishing_, false))
    publish_end();
}

/// A coordinator that takes the job over may ask the nodes for their outcomes once more.
void JobRun::release_ended() {
  if (!job_.group.empty()) return;
  for (const std::size_t index : std::exchange(releasable_, {})) commands_[index]->release();
}

void JobRun::on_write_error(const Written& written) {
  const Error& error = written.record ? written.rows.error() : written.record.error();
  after(retry_timer_, write_retry_interval, [this] {
    needs_save_ = true;
    flush();
  });
  if (std::exchange(write_error_, error.message()).empty()) {
    hooks_.on_write_error(error);
    add_notice_row(job_.node_id,
                   "the job cannot be saved: " + write_error_ +
                       "; commands that have started continue, and their results are kept in memory until it "
                       "can be saved",
                   pending_);
  }
  if (job_.spec.wait_offline) return;  // it may wait for days, so it also waits for the disk
  bool has_unstarted = false;
  for (std::size_t i = 0; i < job_.nodes.size(); ++i)
    has_unstarted =
        has_unstarted || (!job_.nodes[i].has_ended() && (commands_[i] == nullptr || holds_.contains(i) ||
                                                         job_.nodes[i].absence != Absence::none));
  if (written.record || !has_unstarted || !job_.stopped_by.empty()) return;
  job_.stopped_by = "write_failed";
  if (error.detail()["is_marked"] != Value(true))
    add_notice_row(
        job_.node_id,
        "the job has stopped, but the node that stores it cannot record that on disk; make that node's state "
        "directory writable before the node restarts, or the job may then start on the remaining nodes",
        pending_);
}

void JobRun::publish_end() {
  is_end_published_ = true;
  for (std::size_t i = 0; i < commands_.size() && !traits_.runs_in_task; ++i)
    if (job_.nodes[i].certainty == Certainty::ran) commands_[i].reset();
  feed_->end(to_response(summary(true)));
  hooks_.on_ended(job_);
}

}  // namespace p2p
