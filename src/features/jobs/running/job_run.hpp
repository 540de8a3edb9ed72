// JobRun: one job of this node. It starts the commands of its nodes as far as `batch` and `max_failures` allow, writes what
// they print into the job's log, and saves the job whenever the state of a node changes.
//
// A command is started only after the record that says so is on disk, so a restart never starts it again. When the record
// cannot be saved, no further command starts; those that run are still followed, and writing is retried. Only a job that waits
// for machines continues afterwards.
//
// A job that other coordinators could continue also starts a command only after they have the record (job_run_sharing.cpp).
// An outcome that no machine has reported, such as "not run", is *provisional* until they have it too: readers do not see it,
// because a successor could still run the command.
//
// After the end it still follows the commands of lost nodes, and corrects the record when they return.
//
// Threads: the main loop; files are written on the pool. Lifetime: destroying it leaves the commands alone.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "jobs/kinds/job_kind.hpp"
#include "jobs/output/job_feed.hpp"
#include "jobs/restarts/restart_rule.hpp"
#include "jobs/running/job_progress.hpp"
#include "jobs/running/remote_command.hpp"
#include "jobs/running/service_guard.hpp"
#include "jobs/running/shared_jobs.hpp"
#include "jobs/saved/job.hpp"
#include "jobs/saved/job_files.hpp"
#include "jobs/saved/job_text.hpp"

namespace p2p {

class Maintenance;

class JobRun final : private RemoteCommandListener {
 public:
  /// Neither may destroy this object.
  struct Hooks {
    std::function<void(const JobRecord&)> on_ended;  ///< again whenever a lost node has reported its outcome
    std::function<void(const Error&)> on_write_error;
    std::function<void(const JobRecord&)> on_revoked{};  ///< before the running job is cancelled for that
    /// For a job that waits for machines that are off: whether one is no longer in the inventory, and whether the job's author
    /// may still use one that has returned.
    std::function<bool(const std::string& node)> is_forgotten{};
    std::function<Result<void>(const JobRecord&, const std::string& node)> check_rights{};
    /// For the restart rule.
    std::function<const JobMachines&()> machines{};
    std::function<RestartingNodes(const std::string& except_job)> restarting{};
    SharedJobs* shared = nullptr;                 ///< required for a job with a `group`
    std::function<Maintenance&()> maintenance{};  ///< without it, services are not considered
  };
  JobRun(CommandCalls& calls, JobFiles files, JobRecord job, std::shared_ptr<JobLog> log, Hooks hooks);
  JobRun(const JobRun&) = delete;
  JobRun& operator=(const JobRun&) = delete;
  ~JobRun();

  /// Saves a new job and starts its first commands. After an error nothing was started or will be.
  void start(std::function<void(Result<void>)> saved);
  /// Continues after a restart of this node.
  void resume();
  /// Continues the job of the coordinator `from`. `is_recent`: as for SharedJobs::Hooks::adopt.
  void take_over(const std::string& from, bool is_recent);
  /// As OutputHandover::Receiver. Without rows: whether all earlier ones are written.
  [[nodiscard]] Result<void> recover_output(std::string_view rows);
  /// Looks for the machines that the job waits for. Call it once a second, with those that have come, gone or been
  /// forgotten since the last call.
  void tick(const std::set<std::string>& changed_machines);
  void cancel(bool is_reported = true);
  /// The failures so far have been reported.
  void settle_report();
  /// Sets JobRecord::successor. Call it until it returns true, which means that it is on disk.
  [[nodiscard]] bool save_successor(const std::string& id);
  /// The node stops: lets go of the commands, which continue.
  void suspend();
  /// Responds to `start`, unless that has been done.
  void acknowledge(const Result<void>& saved);
  /// Removes its files, on the pool.
  void remove_files();

  [[nodiscard]] const JobRecord& job() const noexcept { return job_; }
  [[nodiscard]] const JobTraits& traits() const noexcept { return traits_; }
  [[nodiscard]] const JobProgress& progress() const noexcept { return progress_; }
  /// It counts as running until readers can find all of its output.
  [[nodiscard]] bool is_running() const noexcept { return !is_end_published_; }
  [[nodiscard]] bool is_writing() const noexcept { return is_writing_; }
  [[nodiscard]] bool has_provisional_outcomes() const noexcept { return !provisional_.empty(); }
  [[nodiscard]] JobSummary summary(bool with_nodes) const;
  /// The row of one node in `summary`.
  [[nodiscard]] JobNodeRow shown_row(std::size_t index) const;
  [[nodiscard]] const std::shared_ptr<JobFeed>& feed() const noexcept { return feed_; }

 private:
  struct Written {
    Result<void> rows, record;
    bool has_record = false;
    std::vector<std::size_t> ended{};  ///< nodes whose tasks wait for this record
  };

  /// The output of a node that had ended before the takeover, which is read once more.
  struct Recall {
    JobNode read;
    bool is_over = false;
  };

  struct Hold {
    Instant since{}, next_try{};
    std::chrono::milliseconds longest_wait{};
  };
  struct Reconnecting {
    CommandEnd end;
    Instant deadline;
  };

  enum class Sharing { unsent, sent };

  void on_revoked();
  void fail_nodes_without_env();
  void step();
  void mark_due();
  void send_starts(const std::vector<std::size_t>& nodes);
  MachineCall& make_command(std::size_t index);
  void record_end(std::size_t index, CommandEnd end);
  /// Every change of a node ends with one of these two. The second also has it saved and shown at once.
  void update(std::size_t index);
  void changed(std::size_t index);
  void flush();
  void on_written(const Written& written, const std::vector<std::size_t>& starts);
  void on_write_error(const Written& written);
  void publish_end();
  void release_ended();
  [[nodiscard]] Value start_params(std::size_t index) const;
  void proceed();
  void after(Executor::TimerId& timer, std::chrono::milliseconds pause, std::function<void()> action);
  [[nodiscard]] Instant now() const { return calls_.loop.clock().now(); }

  // job_run_waiting.cpp
  void hold(std::size_t index, const StartObstacle& obstacle);
  void queue_busy(std::size_t index, const std::string& refusal);
  [[nodiscard]] bool follows_restart_rule() const {
    return traits_.restarts_nodes && !job_.spec.accept.covers(Risk::Kind::cluster);
  }
  [[nodiscard]] std::vector<std::size_t> hold_by_restart_rule(std::vector<std::size_t> nodes);
  [[nodiscard]] bool waits_for_client();
  [[nodiscard]] bool await_tunnels(std::size_t index, const CommandEnd& end);
  void check_tunnels();

  // job_run_services.cpp
  [[nodiscard]] bool guards_services() const;
  [[nodiscard]] std::vector<std::size_t> hold_for_services(std::vector<std::size_t> nodes);
  void send_claims();
  void take_clearances(const Clearances& clearances);
  void end_after_services(std::size_t index, CommandEnd end);

  // job_run_offline.cpp
  void look_for_absent(const std::set<std::string>& changed_machines);
  void look_for(std::size_t index, bool has_expired);
  [[nodiscard]] bool has_waited_enough();
  [[nodiscard]] bool await_again(std::size_t index);
  [[nodiscard]] bool refuse_late_start(std::size_t index);
  void give_up_on(std::size_t index, const std::string& why);

  // job_run_sharing.cpp
  void share();
  void on_shared(SharedJobs::Outcome outcome, const std::vector<std::size_t>& starts, bool is_last);
  [[nodiscard]] bool successor_may_differ(const JobNode& node) const;
  void show_shared_outcomes();
  void hide_provisional_outcomes(JobSummary& shown) const;
  void join_group();
  void leave_group();
  void give_up_unstarted(const std::vector<std::size_t>& starts);
  void end_recall(std::size_t index);
  [[nodiscard]] bool is_end_settled() const;
  /// What the other coordinators have to learn even if no command starts.
  [[nodiscard]] std::string stop_state() const;

  void on_output(std::size_t index, const Value& item) override;
  void on_end(std::size_t index, CommandEnd end) override;
  void on_found(std::size_t index) override;
  void on_started(std::size_t index) override;
  void on_warning(std::size_t index, const std::string& text) override;
  void on_away(std::size_t index) override;
  [[nodiscard]] std::size_t room() override;

  CommandCalls& calls_;
  const JobFiles files_;
  JobRecord job_;
  JobProgress progress_{job_};
  JobText text_{job_};
  ServiceGuard guard_{job_, progress_};
  bool is_claiming_ = false;
  const std::shared_ptr<Journal> journal_ = std::make_shared<Journal>(files_.journal_of(job_.id));
  bool may_append_ = false;
  const JobTraits traits_;
  const std::shared_ptr<JobLog> log_;
  const std::shared_ptr<JobFeed> feed_;
  const Hooks hooks_;
  const CallerPtr by_;
  const Revocations::Watch revocation_;
  std::function<void(Result<void>)> on_first_save_;
  std::vector<std::unique_ptr<MachineCall>> commands_;  // by node; null before its command starts
  std::vector<std::size_t> unsent_;                     // marked as running, but that is not saved yet
  std::vector<std::size_t> unreleased_;  // ended in a task, which waits until that has been saved
  std::vector<std::size_t> releasable_;  // the same, saved here but perhaps not at the other coordinators
  std::vector<std::size_t>
      unshared_;  // marked as running and saved, but the other coordinators do not know yet
  std::map<std::size_t, Sharing> provisional_;
  std::map<std::size_t, Recall> recalls_;
  std::map<std::size_t, Hold> holds_;
  std::uint64_t hold_count_ = 0;  // after each, the other coordinators must learn which nodes really run
  std::map<std::size_t, Reconnecting> reconnecting_;  // they wait for their tunnels
  std::optional<Instant> unfollowed_since_;
  std::map<std::size_t, Instant>
      retry_at_;  // for nodes that gossip shows as alive, but that a start has not reached
  std::set<std::size_t> to_look_for_;  // at the next tick
  bool has_looked_ = false;            // for all nodes
  bool owes_room_ = false;             // a command was told that there is none
  SharedJobs::Known known_ = SharedJobs::Known::stored;
  std::string shared_stop_state_;
  int failed_shares_ = 0;
  bool is_sharing_ = false, is_cancel_shared_ = false, is_group_saved_ = false;
  Instant next_join_{};
  std::uint64_t flushed_until_ = 0, recovered_until_ = 0;  // positions in the log
  std::optional<Instant> expires_at_;  // of the wait for machines, once the wall clock says so
  const Instant created_at_ = now();
  std::string pending_;      // rows that are not written yet
  std::string write_error_;  // empty when the last write has succeeded
  bool needs_save_ = false, needs_publishing_ = false;
  bool is_writing_ = false, is_suspended_ = false, is_end_published_ = false;
  Instant wait_for_nodes_until_{};
  Executor::TimerId batch_timer_ = 0, room_timer_ = 0, retry_timer_ = 0, share_timer_ = 0;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
  bool has_sandbox_warning_ = false;
};

}  // namespace p2p
