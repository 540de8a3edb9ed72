// RestartChecks: looks at this machine before a reboot or an upgrade, and asks other machines to do so for a dry run.
//
// Threads: the main loop. Lifetime: the constructor's arguments outlive it; no callback runs after its destruction.
#pragma once

#include "jobs/jobs_context.hpp"
#include "jobs/machine/command_tasks.hpp"
#include "jobs/restarts/restart_findings.hpp"
#include "jobs/saved/job.hpp"

namespace p2p {

class RestartChecks {
 public:
  /// The jobs whose commands end with the machine, or only those that end with the node.
  using RunningJobs = std::function<std::vector<std::string>(bool is_reboot)>;
  using Warnings = std::function<void(std::vector<std::string>)>;

  RestartChecks(JobsContext& node, CommandTasks& tasks, RunningJobs running_jobs);

  void check(bool is_reboot, RestartOptions options, std::function<void(RestartVerdict)> done);
  /// What the machines of a planned job would do.
  void forecast(const JobRecord& plan, Warnings done);

 private:
  void forecast_own(const Value& question, NodeDone done);
  /// Adds to `response` what this machine says about undoing the upgrade to `packages`.
  void preview_rollback(const Value& packages, Value response, NodeDone done);

  JobsContext& node_;
  CommandTasks& tasks_;
  const RunningJobs running_jobs_;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
