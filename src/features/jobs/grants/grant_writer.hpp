// GrantWriter: on the writer, decides whether a service may start a runbook, and shows it its jobs.
//
//   placement ─▶ grant ─▶ pause ─▶ key ─▶ the same checks again, and the limits ─▶ job
//
// All copies of a service act as "for:FOLDER", so they share keys, jobs and limits.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include "jobs/grants/grant_request.hpp"
#include "jobs/planning/job_intake.hpp"
#include "jobs/runbooks/runbooks.hpp"

namespace p2p {

class GrantWriter {
 public:
  /// For each service. Every start keeps one of JobKeys::max_claims for a day.
  static constexpr std::size_t max_running = 4, max_daily = 200;
  /// A start that reaches the writer later than this after its ticket is refused.
  static constexpr std::chrono::seconds ticket_lifetime{5};

  GrantWriter(JobsContext& node, const Jobs& jobs, JobIntake& intake, Runbooks& runbooks)
      : node_(node), jobs_(jobs), intake_(intake), runbooks_(runbooks) {}

  /// After an error, this request has started nothing. `done` may run inside the call.
  void serve(const GrantRequest& request, NodeDone done);
  /// Whether the service has the runbook, wherever it runs and even during a pause. Any coordinator can tell.
  [[nodiscard]] Result<void> check_grant(const std::string& folder, const std::string& runbook) const;
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

 private:
  struct Limited {
    Instant until;
    std::string why;
  };

  [[nodiscard]] std::int64_t seconds_now() const { return WallTime::clock::to_time_t(node_.clock.wall()); }
  [[nodiscard]] Result<void> check_deployment(const std::string& folder) const;
  [[nodiscard]] Result<void> check_copy(const GrantRequest& request) const;
  [[nodiscard]] Result<void> check_start(const GrantRequest& request, const RunbookStart& wanted);
  [[nodiscard]] Result<void> check_limits(const std::string& folder);
  void start(const GrantRequest& request, const RunbookStart& wanted, NodeDone done);
  void find_job(const GrantRequest& request, JobDone done) const;

  JobsContext& node_;
  const Jobs& jobs_;
  JobIntake& intake_;
  Runbooks& runbooks_;
  std::map<std::string, Limited> limited_;  // by folder
};

}  // namespace p2p
