// JobKind: all that differs between commands, reboots, unit changes, upgrades and patches. The engine names none.
//
// To add a kind, add its struct to JobSpec::work, write one file in kinds/, and list it in `job_kinds`.
//
// Threads: kinds have no state.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "jobs/planning/job_machines.hpp"
#include "jobs/running/machine_call.hpp"
#include "model/rights.hpp"

namespace p2p {

/// How the engine treats one job.
struct JobTraits {
  WantedAction right{};
  std::string changed_unit{}, account{};  ///< what each machine must permit; a dry run asks them
  std::string service{};                  ///< in whose environment it runs; see service_nodes.hpp
  bool restarts_nodes = false;            ///< restart_rule.hpp applies
  bool reboots = false;                   ///< and not only the node restarts
  bool reboots_if_needed_now = false;
  bool downgrades = false;         ///< a coordinator may return with a release that does not protect services
  bool completes_batches = false;  ///< no machine starts while one of the batch before is unfinished
  bool has_input = false;
  bool runs_in_task = false;       ///< the machine keeps the outcome until the job has saved it
  bool has_rivals = false;         ///< `check_rivals` decides whether it may start
  bool keeps_latest = false;       ///< the newest such job is kept beyond the limits
  std::string_view quota = "job";  ///< the limits on running and kept jobs apply to each quota
  std::chrono::milliseconds time_to_return{};
  std::chrono::milliseconds
      time_for_locks{};  ///< how long the job waits for a machine that cannot restart yet
  /// How long a machine waits for ready copies elsewhere before its restart, and for its own afterwards.
  std::chrono::milliseconds time_for_services{};
  std::string_view away_notice =
      "the node does not respond; the job waits for it, because the command keeps running even if the node "
      "has stopped";
  std::string_view lost_error{};  ///< replaces that of a machine that has not returned
};

/// What a kind may do before its job starts, with the rights of the job's user. `done` may run inside each call.
struct OtherJobs {
  using Listed = std::function<void(Result<JobSummaries> jobs)>;
  std::function<void(Listed done)> list;  ///< the jobs of all coordinators
  std::function<void(const JobSummary& job, NodeDone done)> cancel;
  std::function<void(JobSpec spec, JobDone done)> run;  ///< `done` runs once the job has ended
};

struct PreparedJob {
  JobSpec spec;
  std::optional<std::vector<std::string>> cancelled_jobs{};  ///< by a rollback
};

class JobKind {
 public:
  using Prepared = std::function<void(Result<PreparedJob>)>;

  /// Also the member by which a request chooses it.
  [[nodiscard]] virtual std::string_view name() const = 0;
  [[nodiscard]] virtual JobTraits traits(const JobSpec& spec) const = 0;

  // ---------------------------------------------------------------- the request

  [[nodiscard]] virtual std::vector<std::string_view> members() const { return {name()}; }
  /// Sets `spec.work`.
  [[nodiscard]] virtual Result<void> read(const Value& body, JobSpec& spec) const = 0;
  /// Claims a spec that `write` has given the form of another kind.
  virtual void recognise(JobSpec& /*spec*/) const {}
  /// Checks the values and adds defaults. A second call changes nothing.
  [[nodiscard]] virtual Result<void> complete(JobSpec& spec) const = 0;
  virtual void write(const JobSpec& spec, Value& request) const = 0;

  // ---------------------------------------------------------------- what people read

  /// The member `command` of the job's document.
  [[nodiscard]] virtual std::string text(const JobSpec& spec) const = 0;
  [[nodiscard]] virtual std::string title(const JobSpec& spec) const {
    return spec.name.empty() ? text(spec) : spec.name;
  }
  /// Sets its members of the job's summary or plan.
  virtual void describe(const JobRecord& job, JobDescription& work) const = 0;
  /// Adds what runs to the audit record of the start.
  virtual void audit(const JobSpec& spec, Value& params) const { write(spec, params); }

  // ---------------------------------------------------------------- the start

  /// Returns the caller of the job's calls. By default that takes `JobTraits::right`, and a scope for commands.
  [[nodiscard]] virtual Result<CallerPtr> admit(const JobSpec& spec, const Rights& rights,
                                                const CallerPtr& by, const Rights::Nodes& nodes) const;
  [[nodiscard]] virtual bool needs_preparation(const JobSpec& /*spec*/) const { return false; }
  /// Makes a retry go through `prepare` again.
  virtual void renew(JobSpec& /*spec*/) const {}
  /// Completes the spec with what only the machines or other jobs can tell. The job is then planned again.
  virtual void prepare(const JobRecord& plan, const JobMachines& /*machines*/, const OtherJobs& /*others*/,
                       const Prepared& done) const {
    done(PreparedJob{plan.spec});
  }
  /// `jobs`: as from OtherJobs::list, without this one.
  [[nodiscard]] virtual Result<void> check_rivals(const JobSpec& /*spec*/,
                                                  const JobSummaries& /*jobs*/) const {
    return {};
  }

  // ---------------------------------------------------------------- one machine

  /// By default a RemoteCommand, whose parameters are what `write` gives.
  [[nodiscard]] virtual std::unique_ptr<MachineCall> make_call(CommandCalls& calls, MachineCall::Where where,
                                                               const JobNode& node,
                                                               RemoteCommandListener& listener) const;
  [[nodiscard]] virtual Value call_params(const JobRecord& job, const JobNode& node) const;

 protected:
  ~JobKind() = default;
};

[[nodiscard]] const JobKind& command_kind();
[[nodiscard]] const JobKind& reboot_kind();
[[nodiscard]] const JobKind& unit_kind();
[[nodiscard]] const JobKind& upgrade_kind();
[[nodiscard]] const JobKind& patch_kind();
[[nodiscard]] const JobKind& config_kind();

/// In the order of JobSpec::work.
[[nodiscard]] std::span<const JobKind* const> job_kinds();
[[nodiscard]] inline const JobKind& kind_of(const JobSpec& spec) { return *job_kinds()[spec.work.index()]; }
[[nodiscard]] JobTraits traits_of(const JobSpec& spec);
/// `accept`, and the outages that an upgrade causes by restarting nodes, since its user has asked for those restarts.
[[nodiscard]] Acceptance accepted_by(const JobSpec& spec);

/// forbidden if the scopes of the caller's token permit no shell commands.
[[nodiscard]] Result<void> check_command_scopes(const Caller& caller);
/// Whether they permit unit changes on some machine.
[[nodiscard]] bool has_unit_scope(const Caller& caller);
/// A token that may not run commands sees only the unit jobs of its user.
[[nodiscard]] bool is_visible_to_token(const Caller& caller, const JobSummary& job);

}  // namespace p2p
