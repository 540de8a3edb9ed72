// Jobs: the jobs that were started at this node, with what they have printed. They are kept on disk, and resume when the
// node is restarted.
//
// Threads:  the main loop, unless a function says otherwise.
// Lifetime: all constructor arguments outlive it.
#pragma once

#include <cstddef>
#include <filesystem>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include <system/node_jobs.hpp>

#include "base/log/log.hpp"
#include "base/secrets/random.hpp"
#include "jobs/output/output_handover.hpp"
#include "jobs/planning/job_plan.hpp"
#include "jobs/running/job_run.hpp"
#include "state/state_dir.hpp"

namespace p2p {

[[nodiscard]] Error no_such_job(const std::string& job);

class Jobs final : public system_service::NodeJobs {
 public:
  static constexpr std::size_t max_running = 32;  ///< each costs memory, and a call on each of its nodes
  /// Jobs with `wait_offline_ms` that have not ended. While they only wait, they do not count for `max_running`.
  static constexpr std::size_t max_waiting = 200;
  static constexpr std::size_t max_kept = 200;  ///< ended ones; all limits apply to each JobTraits::quota
  static constexpr std::uint64_t max_kept_bytes =
      std::uint64_t{256} * 1024 * 1024;                      ///< of their output, on disk
  static constexpr std::size_t max_kept_machines = 400'000;  ///< their sum; each takes memory
  /// Instead of these limits, for each schedule, service or receiver of notifications, and for all of them, also removed ones.
  static constexpr std::size_t max_kept_per_schedule = 20, max_kept_automatic = 2500;
  static constexpr std::uint64_t max_bytes_per_schedule = max_kept_bytes / 16,
                                 max_automatic_bytes = 2 * max_kept_bytes;

  struct Parts {
    Executor& loop;
    Peers& peers;
    const StateDir& state;
    Log& log;
    Random& random;
    std::function<NodeRows()> known_nodes;                   ///< the rows of GET /cluster/nodes
    std::function<void(const JobRecord& job)> record_end{};  ///< in the audit log; may be empty
    system_service::DetachedCommands* detached = nullptr;
    const Leadership* leadership = nullptr;  ///< without it, jobs are not shared
    std::function<void(const JobRecord& job, const std::string& from)> record_takeover{};
    std::function<std::vector<std::string>()> hubs{};
    /// JobIntake::retry, with the body of the request.
    std::function<void(const std::string& job, const Value& options, CallerPtr by, NodeDone done)> retry{};
    ResolveVar resolve_var{};
    /// Repeated until it succeeds.
    std::function<Result<void>(const JobRecord& job, bool was_watched)> report_failure{};
    std::function<ClusterViewPtr()> fleet{};  ///< the view from which `known_nodes` makes its rows
    std::function<Maintenance&()> maintenance{};
    /// Whether a service still has the runbook from which it has started a job.
    std::function<Result<void>(const std::string& folder, const std::string& runbook)> check_grant{};
  };
  /// `folder`: for the jobs, in the state directory. Reads those that are there.
  Jobs(Parts parts, std::string node_id, std::string folder);
  Jobs(const Jobs&) = delete;
  Jobs& operator=(const Jobs&) = delete;
  ~Jobs();

  /// Resumes the jobs that ran when the node ended. Call it when the loop runs.
  void resume();
  /// Call it once a second.
  void tick();
  /// Gives a planned job its id. It counts as running while the result exists. overloaded; unavailable.
  [[nodiscard]] Result<std::shared_ptr<JobRecord>> reserve(JobRecord job);
  /// Starts a job that was reserved. `done` gets its document once it is on disk; after an error nothing was started.
  void start(JobRecord job, std::function<void(Result<Value>)> done);
  /// `done` gets the document of a running job at its end, or an error if this node will not see that.
  void when_ended(const std::string& job, JobDone done);
  /// At most a second old. Valid until the next call of either function.
  [[nodiscard]] const JobMachines& machines();
  /// Renews them, and returns their rows.
  NodeRows read_machines();
  [[nodiscard]] const CommandCalls& calls() const { return calls_; }
  /// The node begins to stop: ends all readers. The commands continue, and so do the jobs after the next start.
  void stop();
  /// Before an operator restarts `system`: conflict while it runs a command of an administrator. Otherwise its present
  /// instance starts no such command until `reopen_commands`.
  [[nodiscard]] Result<void> close_commands();
  /// The jobs whose commands run inside this node, and end with it.
  [[nodiscard]] std::vector<std::string> running_commands() const;
  void reopen_commands();
  [[nodiscard]] bool has(std::string_view job) const { return find_run(job) != nullptr; }
  /// Whether another coordinator would continue the job if its own were lost.
  [[nodiscard]] bool is_shared(std::string_view job) const { return shared_ && shared_->has(job); }
  /// Whether this node keeps the job, and `user` has started it.
  [[nodiscard]] bool is_job_of(const Caller& user, const std::string& job) const;
  /// A user with rules sees her own jobs, and a token for units the unit jobs of its user.
  [[nodiscard]] bool may_see(const Caller& user, const std::string& job) const;
  /// Null when this node does not keep it.
  [[nodiscard]] const JobRecord* record_of(const std::string& job) const;
  /// The running jobs of all coordinators, as their store has them.
  [[nodiscard]] JobSummaries shared_summaries() const {
    return shared_ ? shared_->summaries() : JobSummaries();
  }
  /// Of a job that this node `has`.
  [[nodiscard]] JobSummary summary_of(const std::string& job, bool with_nodes = false) const {
    return run_of(job).summary(with_nodes);
  }
  /// The ids of a service's reserved and running jobs, including those that other coordinators share.
  [[nodiscard]] std::set<std::string> running_for(const std::string& folder) const;
  /// The documents of a job and its retries, as far as this node keeps them, the oldest first.
  [[nodiscard]] JobSummaries attempts_of(const std::string& first) const;

  /// As JobSubmitter::machines_in_maintenance.
  [[nodiscard]] std::vector<std::string> machines_in_maintenance();
  [[nodiscard]] RestartingNodes restarting(const std::string& except_job);

  /// All of them, or only her own for a caller whom a rule has admitted.
  [[nodiscard]] JobSummaries list(const Caller& caller = {}, const std::string& node = {}) const;
  [[nodiscard]] Value find(const std::string& job) const override;
  [[nodiscard]] Value request_of(const std::string& job) const override;
  [[nodiscard]] std::shared_ptr<system_service::JobRows> read(const std::string& job,
                                                              system_service::JobQuery query) override;
  Value cancel(const std::string& job, bool is_reported = true);
  Value cancel(const Context& call, const std::string& job) override;
  [[nodiscard]] Value shown_request(const std::string& job) const override {
    return run_of(job).job().shown_request();
  }
  void retry(const Context& call, const std::string& job, const Value& options,
             system_service::DetachedCommands::Reply reply) override;
  [[nodiscard]] std::shared_ptr<const void> when_revoked(const Context& call, const Value& credential,
                                                         std::function<void()> end) override;
  [[nodiscard]] bool is_revoked(const Value& credential) const override;
  [[nodiscard]] bool is_revocable(const Context& call) const override;
  [[nodiscard]] bool is_by_rule(const Context& call) const override;
  [[nodiscard]] bool is_of_runbook(const Context& call) const override;
  void check_visible(const Context& call, const std::string& job) const override;
  [[nodiscard]] std::vector<Value> list_visible(const Context& call, const std::string& node) const override;
  [[nodiscard]] system_service::DetachedCommands* detached() const override { return parts_.detached; }
  void add_hooks(const void* instance, system_service::CommandHooks hooks) override;
  void remove_hooks(const void* instance) override { hooks_.erase(instance); }

 private:
  [[nodiscard]] Result<void> check_room(const JobRecord& job);
  [[nodiscard]] Result<void> check_rights(const JobRecord& job, const std::string& node) const;
  [[nodiscard]] Result<void> check_grant(const JobRecord& job) const;
  void cancel_without_grant();
  JobRun& add(JobRecord job, std::shared_ptr<JobLog> log);
  void adopt(JobRecord job, const std::string& from, bool is_recent);
  void drop(const std::string& id, const std::string& keeper);
  /// Returns whether they may have changed.
  bool renew_machine_sources();
  void remove_old();
  void report_failures();
  [[nodiscard]] bool awaits_report(const JobRun& run) const;
  [[nodiscard]] JobRun* find_run(std::string_view job) const;
  void later(std::function<void()> action);
  [[nodiscard]] JobRun& run_of(const std::string& job) const;
  [[nodiscard]] std::string new_id();
  [[nodiscard]] std::vector<std::shared_ptr<const JobRecord>> reserved() const;
  void tell_end(const std::string& job, Result<JobSummary> ended);

  const Parts parts_;
  const std::string node_id_, folder_;
  Result<JobFiles> files_;
  CommandCalls calls_;
  std::optional<SharedJobs> shared_;
  std::optional<OutputHandover> handover_;
  JobMachines machines_;
  std::tuple<ClusterViewPtr, std::vector<std::string>, JobMachines::Voters> machine_sources_;
  std::set<std::string> changed_machines_;  // since the last tick
  Instant machines_valid_until_{}, next_report_{};
  std::vector<std::weak_ptr<const JobRecord>> reserved_;
  std::map<std::string, JobDone> end_listeners_;
  mutable std::list<JobRun> runs_;                             // the newest first
  std::map<const void*, system_service::CommandHooks> hooks_;  // by instance of `system`
  bool is_stopping_ = false;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
