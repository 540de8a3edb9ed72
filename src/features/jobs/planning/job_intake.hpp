// JobIntake: the one way to start a job, for HTTP, MCP and other features.
//
//   runbook ─▶ key ─▶ select ─▶ plan and authorise ─▶ prepare ─▶ reserve ─▶ audit ─▶ save ─▶ JobRun
//
// A job is reserved before it waits for anything that follows, so a simultaneous retry or upgrade sees it.
//
// Threads:  the main loop.
// Lifetime: all constructor arguments outlive it. After its destruction no callback runs.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "fleet/availability.hpp"
#include "jobs/jobs.hpp"
#include "jobs/planning/job_keys.hpp"
#include "service_layer/lists/selection.hpp"

namespace p2p {

/// The body of POST /jobs/{id}/retry.
struct JobRetryOptions {
  std::optional<std::vector<std::string>> among{};  ///< the nodes of the plan that the user has confirmed
  Value env{};
  bool includes_unknown = false, has_input = false;
  bool is_dry_run = false, is_attached = false, is_forced = false;
  bool keeps_available = false, ignores_services = false;  ///< with neither, the job keeps its own
  Acceptance accept{};                                     ///< in addition to the job's own

  [[nodiscard]] static Result<JobRetryOptions> read(const Value& body);
};

class JobIntake {
 public:
  using Recorded = std::function<void(Result<void>)>;
  struct Parts {
    Jobs& jobs;
    Peers& peers;
    const Leadership& leadership;
    const StateDir& state;
    std::string key_file;
    /// Writes an audit record durably.
    std::function<void(const AuditEvent& event, Recorded done)> record;
    /// Replaces `where` in a selection. `done` gets {"select", "lacking", "stale_facts"}.
    std::function<void(const Caller& by, Value select, ConditionSource source, NodeDone done)>
        resolve_where{};
    std::function<void(std::function<void(bool is_current)> done)> refresh_labels{};
    /// RestartChecks::forecast.
    std::function<void(const JobRecord& plan, std::function<void(std::vector<std::string>)> done)>
        forecast_restart{};
    std::function<Result<JobSpec>(const JobSpec& request)> expand_runbook{};
    /// Maintenance::survey.
    std::function<void(std::function<void(const Availability&)> done)> survey{};
    /// PermissionForecast::ask.
    std::function<void(const JobRecord& plan, RowsDone done)> ask_permission{};
  };
  explicit JobIntake(Parts parts);

  /// As JobSubmitter::submit.
  void submit(JobSpec spec, JobOrigin origin, NodeDone done);
  /// Runs a job of this node again where no attempt has succeeded. conflict while one is running, and with the detail
  /// `successor` if a later attempt has moved to another coordinator, which must be asked instead.
  void retry(const std::string& id, const JobRetryOptions& options, JobOrigin origin, NodeDone done);
  /// The jobs that a service has started within a day. Only for JobOrigin::admit.
  [[nodiscard]] std::set<std::string> recent_jobs_for(const std::string& folder) const {
    return service_keys_.recent_jobs(folder + '.');
  }
  /// Call it once a second.
  void tick() {
    keys_.tick();
    service_keys_.tick();
  }

 private:
  class Submission;

  /// `nodes`: if not empty, they replace the selection.
  void start(JobSpec spec, std::vector<std::string> nodes, JobOrigin origin, NodeDone done);
  [[nodiscard]] Result<JobSpec> from_runbook(const JobSpec& request, const CallerPtr& by) const;
  [[nodiscard]] JobKeys keys_in(std::string file) const;
  [[nodiscard]] Result<RetryNodes> outcomes_of(const std::string& first) const;

  const Parts parts_;
  JobKeys keys_;
  JobKeys
      service_keys_;  // apart, so that services cannot use up the users' claims; each begins with "FOLDER."
  std::map<std::string, std::vector<std::function<void()>>> busy_keys_;  // with the submissions that wait
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
