// JobSpec: what a job is to do, on which machines, and at what pace. A feature starts one with its JobSubmitter:
//
//   JobSpec spec{.work = CommandJob{.text = "fstrim -a"}, .select = Value{{"labels", "env=prod"}}};
//   node.jobs->submit(std::move(spec), {.by = owner, .key = "trim " + due_time}, [](Result<Value> job) { ... });
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "fleet/fan_out.hpp"
#include "model/audit_event.hpp"
#include "model/documents/document.hpp"
#include "model/risk.hpp"

namespace p2p {

struct CommandJob {
  enum class Form { line, script, exact_script };  ///< the last one arrives byte for byte
  Form form = Form::line;
  std::string text{};
  std::vector<std::string> arguments{};  ///< of a script
  std::optional<std::string> working_dir{};
  std::optional<std::string> account{};  ///< none: the node's own
  bool has_input = false;
  std::vector<std::string> vars{};       ///< names of stored variables for its environment
  std::optional<std::string> service{};  ///< in whose environment it runs; excludes `account`
  bool has_pipefail = false;             ///< of a runbook: a pipeline fails if one of its commands does
};

struct RebootJob {
  std::optional<std::string> check{};  ///< a command line that must succeed after the boot
  std::optional<bool> if_needed{};

  static const DocumentType document;
};

struct UnitJob {
  std::string name{}, action{};

  static const DocumentType document;
};

struct UpgradeJob {
  std::string action = "install";       ///< or "rollback" or "finish"; the node itself also uses "check"
  std::vector<std::string> packages{};  ///< their hashes
  std::vector<std::string> previous{};  ///< the hashes of rpms that are installed now
  std::chrono::seconds healthy_for{60}, timeout{300};
  std::chrono::seconds keep{};  ///< how long a machine offers the packages to others
  bool checks_machines = true;  ///< only a dry run or a retry may go without
  bool is_prepared = false;     ///< the machines are checked, and their order is chosen

  static const DocumentType document;
};

struct PatchJob {
  bool security = false;  ///< only security updates
  bool reboot = false;    ///< where the machine then needs it
  bool preview = false;   ///< changes nothing, and prints what would be installed
  std::optional<std::string> check{};
  std::chrono::milliseconds reboot_timeout = std::chrono::minutes(10);  ///< for the reboot and the check

  static const DocumentType document;
};

struct ConfigJob {
  Value changes{};  ///< an object with a text for each setting, or null to unset it
};

/// The runbook from which a job is made. A submitter sets only the first two members.
struct RunbookUse {
  std::string name{};         ///< empty: none
  Value params{};             ///< an object of strings
  std::string digest{};       ///< changes when the runbook's job is edited
  Value select{};             ///< the runbook's own selection, which JobSpec::select narrows; not saved
  bool is_inherited = false;  ///< see StoredRunbook::is_inherited; not saved
  std::string revision{};     ///< of a request: the one that its sender has seen, or empty; not saved
};

/// What is left unset gets the default of the job's kind.
struct JobSpec {
  std::variant<CommandJob, RebootJob, UnitJob, UpgradeJob, PatchJob, ConfigJob> work{};
  Value select{};  ///< for `read_targets`; saved and returned as it was written. Null: all machines
  std::optional<Batch> batch{}, max_failures{};
  std::chrono::milliseconds batch_wait{};
  std::vector<std::string> first{};                           ///< these go one at a time, before the batches
  std::optional<std::chrono::milliseconds> timeout{};         ///< for each machine; zero: none
  std::optional<std::chrono::milliseconds> wait_offline{};    ///< for machines that are off
  std::optional<std::chrono::milliseconds> time_to_return{};  ///< for one that vanishes during its turn
  Value env{};                                                ///< an object, whose values are never stored
  std::string name{};                                         ///< for lists
  std::string retry_of{};                                     ///< the id of the first attempt
  bool is_dry_run = false;
  bool is_attached = false;      ///< further machines start only while someone follows the job
  Acceptance accept{};           ///< `cluster` also overrides the restart rule
  bool is_forced = false;        ///< overrides each machine's own checks before a restart
  bool waits_for_jobs = false;   ///< a machine restarts only when that ends no other job
  bool keeps_available = false;  ///< withdraws what an upgrade, a runbook or an earlier attempt accepts
  bool ignores_services =
      false;            ///< it waits neither to avoid an accepted outage, nor for services to return
  Value spelled_out{};  ///< members of the request with an empty value, which clients expect to read back
  /// If it has a name, the runbook replaces the work and the pace.
  RunbookUse runbook{};
};

/// Who submits a job, and how.
struct JobOrigin {
  CallerPtr by;
  /// The same key of the same user returns the same job for at least a day, also after a restart or a takeover.
  /// The standby of two coordinators has no copy of the keys.
  std::string key{};
  AuditEvent request{};                  ///< the peer and trace for the audit record
  std::function<bool()> is_abandoned{};  ///< asked after a long preparation; then the job does not start
  bool is_for_dry_run = false;  ///< it checks the machines for a plan, so its failure notifies nobody
  /// Asked just before a new job is reserved, so not for a repeated key. Its error refuses the job.
  std::function<Result<void>()> admit{};
};

class JobSubmitter {
 public:
  /// `done` gets the document of GET /jobs/{id} once the job is on disk, or the plan of a dry run. After an error this call
  /// has not started the job. `done` may run inside the call.
  virtual void submit(JobSpec spec, JobOrigin origin, NodeDone done) = 0;

  /// Submits a runbook with its defaults in the cluster's own name. `subject` is "schedule:NAME" or "notify:NAME". Each subject
  /// has its own history, and the failures of the second kind are not reported.
  virtual void run_runbook(const std::string& name, const std::string& subject, Value env, NodeDone done) = 0;
  /// Of a job of this node: nothing while it runs, else success or a line without output. not_found if it is not kept here.
  [[nodiscard]] virtual std::optional<Result<void>> outcome_of_job(const std::string& job) const = 0;
  /// not_found. With `takes_env` also invalid_params, unless it is a command or script that `run_runbook` can start with `env`.
  [[nodiscard]] virtual Result<void> check_runbook(const std::string& name, bool takes_env) = 0;
  /// The runbooks with a schedule that this user has changed last.
  [[nodiscard]] virtual std::vector<std::string> schedules_of(const std::string& user) const = 0;
  /// The machines that this node's jobs reboot, patch or upgrade now, until the job gives up on them. While three or more
  /// coordinators have a majority, also those that the others restart.
  [[nodiscard]] virtual std::vector<std::string> machines_in_maintenance() = 0;

 protected:
  ~JobSubmitter() = default;
};

}  // namespace p2p
