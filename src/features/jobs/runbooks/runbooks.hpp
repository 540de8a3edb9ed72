// Runbooks: the cluster's runbooks, in runbooks.json on each coordinator, with the Scheduler that starts them.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include "jobs/jobs_context.hpp"
#include "jobs/runbooks/runbook_change.hpp"
#include "jobs/schedules/scheduler.hpp"

namespace p2p {

class Runbooks {
 public:
  using Done = std::move_only_function<void(const Result<RunbookOutcome>&)>;

  Runbooks(JobsContext& node, const Jobs& jobs, JobSubmitter& submitter);

  [[nodiscard]] Result<const RunbookTable*> table() { return table_.read(); }
  /// Valid until the table changes.
  [[nodiscard]] Result<const StoredRunbook*> find(const std::string& name);
  /// By the table as it was last read.
  [[nodiscard]] bool is_granted(const std::string& name, const std::string& folder) const;
  /// Runbook::expand. It does not check rights.
  [[nodiscard]] Result<JobSpec> expand(const JobSpec& request);
  [[nodiscard]] std::vector<std::string> schedules_of(const std::string& user) const;
  [[nodiscard]] std::vector<LeftBehind> left_by(const std::string& user) const;
  /// `done` runs when the other coordinators have the change, or were found out of reach.
  void change(RunbookChange change, CallerPtr by, Done done);
  [[nodiscard]] Scheduler& scheduler() { return scheduler_; }

  /// Call it once a second.
  void tick();
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

 private:
  [[nodiscard]] Result<Scheduler::Schedules> schedules();
  void check_conditions(std::vector<Runbook> left, CallerPtr by,
                        std::move_only_function<void(Result<void>)> done);
  [[nodiscard]] Result<RunbookOutcome> plan(const RunbookChange& change);
  [[nodiscard]] Result<void> check_acceptances(const RunbookChange& change,
                                               const RunbookOutcome& outcome) const;
  [[nodiscard]] Result<void> check_selections(const RunbookChange& change) const;
  /// Adds `warnings` and `differences` to the result of RunbookChange::apply.
  void review(const RunbookTable& next, RunbookOutcome& outcome) const;
  void compare(const RunbookTable& next, const RunbookOutcome& outcome, bool masks_env,
               Differences& differences) const;
  [[nodiscard]] std::vector<std::string> rule_warnings(const RunbookOutcome& outcome) const;
  void commit(const RunbookChange& change, const std::string& user, Done done);

  JobsContext& node_;
  CoordinatorTable<RunbookTable> table_;
  Scheduler scheduler_;
};

[[nodiscard]] std::vector<Route> runbook_routes(Runbooks& runbooks);

}  // namespace p2p
