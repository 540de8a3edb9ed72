// Scheduler: on the leader, starts at most one job for each due time of a schedule, and records how it ended.
//
//   claim in schedules.json ─▶ other coordinators ─▶ run_runbook ─▶ the job's id ─▶ its result
//
// A due time that has no job, or whose job cannot be found, goes to the NotificationSink, and is never repeated.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it. After its destruction no callback runs.
#pragma once

#include "fleet/coordinator_table.hpp"
#include "jobs/jobs_context.hpp"
#include "jobs/routes/job_summary.hpp"
#include "jobs/schedules/schedule_state.hpp"
#include "jobs/schedules/schedule_status.hpp"
#include "model/differences.hpp"

namespace p2p {

class Jobs;
class JobSubmitter;

class Scheduler {
 public:
  static constexpr std::size_t max_schedules = 100;  ///< their results must fit into one table
  /// The expression of a runbook that only services start. It is never due, but is paused like any schedule.
  static constexpr const char* no_times = "never";
  using Schedules = std::map<std::string, ScheduleSpec>;
  /// By the runbook's name. While it fails, nothing is started or forgotten.
  using List = std::function<Result<Schedules>()>;
  using Done = std::move_only_function<void(const Result<ScheduleStatus>&)>;

  Scheduler(JobsContext& node, const Jobs& jobs, JobSubmitter& submitter, List list);

  /// Call it once a second.
  void tick();
  /// Call it after each change of the runbooks: a new schedule counts from this moment.
  void changed();
  /// not_found without such a schedule. A state that this release cannot read is replaced.
  void set_paused(const std::string& name, bool is_paused, const std::string& user, const Preview& preview,
                  Done done);
  /// Empty if it is not paused. unavailable while that is not known.
  [[nodiscard]] Result<std::string> paused_by(const std::string& name);
  [[nodiscard]] ScheduleStatus describe(const std::string& name, const ScheduleSpec& spec);
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

 private:
  /// What this node knows of a run that has not ended.
  struct Watch {
    Instant seen;                           ///< when its job was last found
    bool is_submitting = false;             ///< by this node
    std::string job{}, error{}, warning{};  ///< the result of that
    std::optional<JobSummaries>
        foreign{};  ///< the last response of the other nodes, while its job is not here
    Instant ask_at{};
  };
  using RunKey = std::pair<std::string, std::int64_t>;  // a name and a due time

  [[nodiscard]] std::int64_t now() const;
  [[nodiscard]] std::string writer() const;
  [[nodiscard]] bool knows_machines() const;
  [[nodiscard]] std::string problem_of(const ScheduleTable& table, const std::string& name,
                                       const ScheduleSpec& spec) const;
  [[nodiscard]] ScheduleStatus status_of(const ScheduleTable& table, const std::string& name,
                                         const ScheduleSpec& spec) const;
  [[nodiscard]] std::string restore_mark() const;
  void forget_restore();
  void pause_returned(ScheduleTable& table, const Schedules& schedules) const;
  void adopt(ScheduleTable& table, const Schedules& schedules) const;
  [[nodiscard]] std::vector<RunKey> decide(ScheduleTable& table, const Schedules& schedules);
  void advance(bool is_disk_checked);
  void save(const ScheduleTable& next, const std::vector<RunKey>& claimed, Job then = [] {});
  void start(const RunKey& key);
  [[nodiscard]] bool follow(const std::string& name, const ScheduleState& state, ScheduledRun& run);
  void ask_for_job(const RunKey& key, const std::string& job);
  void report(const std::string& name, const ScheduleState& state, ScheduledRun& run) const;

  JobsContext& node_;
  const Jobs& jobs_;
  JobSubmitter& submitter_;
  const List list_;
  CoordinatorTable<ScheduleTable> table_;
  std::string stalled_;  // why the last change was not saved
  std::map<RunKey, Watch> watches_;
  WriteQueue mark_writes_{&node_.loop};
  const Instant started_ = node_.clock.now();
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
