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
#include <string>
#include <vector>

#include <system/node_jobs.hpp>

#include "base/log.hpp"
#include "base/random.hpp"
#include "jobs/job_run.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// A request to start a job.
struct JobStart {
  Value body;
  Caller by;
  TraceId chance{};  ///< the seed for a random choice
  /// Writes the audit record of the job with this document. Nothing is started unless it reports success.
  std::function<void(const Value& job, Value what_runs, std::function<void(Result<void>)> recorded)> record;
  /// Gets the job's document once the job is on disk, or the plan of a dry run. After an error nothing was started.
  std::function<void(Result<Value> job)> done;
};

class Jobs final : public system_service::NodeJobs {
 public:
  static constexpr std::size_t max_running = 32;  ///< each costs memory, and a call on each of its nodes
  /// Jobs with `wait_offline_ms` that have not ended. While they only wait, they do not count for `max_running`.
  static constexpr std::size_t max_waiting = 200;
  static constexpr std::size_t max_kept = 200;  ///< ended ones
  static constexpr std::uint64_t max_kept_bytes =
      std::uint64_t{256} * 1024 * 1024;  ///< of their output, on disk

  struct Parts {
    Executor& loop;
    Peers& peers;
    const StateDir& state;
    Log& log;
    Random& random;
    std::function<Value()> known_nodes;                      ///< the rows of GET /cluster/nodes
    std::function<void(const JobRecord& job)> record_end{};  ///< in the audit log; may be empty
    system_service::DetachedCommands* detached = nullptr;
    const Leadership* leadership = nullptr;  ///< without it, jobs are not shared
    std::function<void(const JobRecord& job, const std::string& from)> record_takeover{};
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
  /// Starts the job that is the body of POST /jobs. Errors: of the body; node_not_found when no node matches; overloaded;
  /// unavailable when it cannot be saved.
  void start(JobStart start);
  /// The node begins to stop: ends all readers. The commands continue, and so do the jobs after the next start.
  void stop();
  /// Before an operator restarts `system`: conflict while it runs a command of an administrator. Otherwise its present
  /// instance starts no such command until `reopen_commands`.
  [[nodiscard]] Result<void> close_commands();
  void reopen_commands();
  [[nodiscard]] bool has(std::string_view job) const { return find_run(job) != nullptr; }
  /// Whether another coordinator would continue the job if its own were lost.
  [[nodiscard]] bool is_shared(std::string_view job) const { return shared_ && shared_->has(job); }
  /// Whether this node keeps the job, and `user` has started it.
  [[nodiscard]] bool is_job_of(const Caller& user, const std::string& job) const;

  /// All of them, or only her own for a caller whom a rule has admitted.
  [[nodiscard]] std::vector<Value> list(const Caller& caller = {}, const std::string& node = {}) const;
  [[nodiscard]] Value find(const std::string& job) const override;
  [[nodiscard]] Value request_of(const std::string& job) const override;
  [[nodiscard]] std::shared_ptr<system_service::JobRows> read(const std::string& job,
                                                              system_service::JobQuery query) override;
  Value cancel(const std::string& job) override;
  [[nodiscard]] std::shared_ptr<const void> when_revoked(const Context& call,
                                                         std::function<void()> end) override;
  [[nodiscard]] bool is_revocable(const Context& call) const override;
  [[nodiscard]] bool is_by_rule(const Context& call) const override;
  void check_visible(const Context& call, const std::string& job) const override;
  [[nodiscard]] std::vector<Value> list_visible(const Context& call, const std::string& node) const override;
  [[nodiscard]] system_service::DetachedCommands* detached() const override { return parts_.detached; }
  void add_hooks(const void* instance, system_service::CommandHooks hooks) override;
  void remove_hooks(const void* instance) override { hooks_.erase(instance); }

 private:
  struct KnownNode {
    bool is_up = false;
    std::string off_status;  // "dead" or "left"; empty when it is up or unknown
    std::int64_t protocol_level = 1;
    std::string address{};  // empty if it dials out: other machines may have the same one
    bool dials_out = false;
    bool is_expected = false;  ///< it has not been forgotten
  };

  void order_for_reboot(std::vector<JobNode>& nodes);
  [[nodiscard]] Result<void> check_room(const JobRecord& job);
  [[nodiscard]] Result<void> check_rights(const JobRecord& job, const std::string& node) const;
  [[nodiscard]] Result<JobRecord> plan(JobStart& start);
  [[nodiscard]] Result<CallerPtr> admit(const Caller& by, const JobRecord& job) const;
  void save_and_start(JobRecord job, std::function<void(Result<Value>)> done);
  JobRun& add(JobRecord job, std::shared_ptr<JobLog> log);
  void adopt(JobRecord job, const std::string& from, bool is_recent);
  void drop(const std::string& id, const std::string& keeper);
  void remove_old();
  [[nodiscard]] JobRun* find_run(std::string_view job) const;
  void later(std::function<void()> action);
  [[nodiscard]] JobRun& run_of(const std::string& job) const;
  [[nodiscard]] std::string new_id();
  void remember_nodes(const Value& rows);
  [[nodiscard]] const KnownNode& known(const std::string& node);

  const Parts parts_;
  const std::string node_id_, folder_;
  Result<JobFiles> files_;
  CommandCalls calls_;
  std::optional<SharedJobs> shared_;
  std::map<std::string, KnownNode> nodes_;
  Instant nodes_read_at_{};
  mutable std::list<JobRun> runs_;                             // the newest first
  std::map<const void*, system_service::CommandHooks> hooks_;  // by instance of `system`
  bool is_stopping_ = false;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
