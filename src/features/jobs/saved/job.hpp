// JobRecord: a JobSpec on chosen nodes, and how far it is on each of them. Clients get its JobSummary.
//
// Data and rules without I/O. Threads: one.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time/clock.hpp"
#include "jobs/planning/job_request.hpp"
#include "jobs/routes/job_summary.hpp"
#include "model/caller.hpp"

namespace p2p {

enum class JobNodeStatus { waiting, running, done, failed, cancelled, unreachable, skipped };
enum class JobStatus { running, done, failed, cancelled, interrupted };
inline constexpr std::array<std::string_view, 5> job_statuses{"running", "done", "failed", "cancelled",
                                                              "interrupted"};

/// What is known about a command that has not succeeded. The status alone does not tell whether it is safe to run it again.
enum class Certainty {
  ran,      ///< it was started, and its end is known
  not_run,  ///< it was not started, and will not be
  was_off,  ///< the same, because the machine was off when the job began
  unknown,  ///< it may have run, and how it ended can no longer be learned
  lost  ///< its node is unreachable: it may still be running, and its end is recorded when the node returns
};

/// Of a machine in a job that waits for those that are off.
enum class Absence {
  none,
  off,      ///< the job waits for it
  returned  ///< it was off, and is not at the moment
};

struct JobNode {
  std::string id;
  JobNodeStatus status = JobNodeStatus::waiting;
  Certainty certainty = Certainty::ran;
  std::optional<std::int64_t> return_code{};
  std::int64_t duration_ms = 0;
  std::string last_line{}, error{};
  std::int64_t protocol_level = 1;  ///< of the node when its command was started
  std::uint64_t output_bytes = 0;   ///< the offset up to which its output was read
  std::uint64_t lines = 0;          ///< the same in lines, for protocol level 1
  bool has_dropped_output = false;  ///< part of its output never reached the job's log
  bool accepts_input = false;       ///< its command can be reached by a channel of the kind `input`
  bool is_beside_job = false;       ///< of a restart: another node on the machine that stores the job
  /// The offsets of output that this log lacks, as begin and end. The job's earlier coordinator may have it.
  std::map<std::uint64_t, std::uint64_t> gaps{};
  bool goes_alone = false;  ///< by the restart rule
  std::size_t tunnels = 0;  ///< of a hub, before its restart
  std::string waits_for{};  ///< why it has not started although it is its turn
  Value call{};             ///< of work that is one call: its row, as in a broadcast
  Absence absence = Absence::none;
  std::string instance{};            ///< of a shared job: the start of the node to which its command was sent
  std::set<std::string> services{};  ///< the deployed ones that were ready before its restart
  std::vector<std::string> warnings{};  ///< about outages that its restart has caused
  Value changes{};                      ///< of its settings, as in an audit record; not saved

  /// Returns whether one of them is new.
  bool add_warnings(const std::vector<std::string>& texts);
  [[nodiscard]] JobNodeRow row() const;
  [[nodiscard]] Value to_saved() const;
  /// Applies a row {"node": ...} of the output, unless what was saved is newer.
  void apply_row(const Value& row);
  /// "ok", "failed", "not_run" or "unknown"; empty until it has ended.
  [[nodiscard]] std::string_view outcome() const noexcept;
  [[nodiscard]] bool lacks_output() const noexcept { return has_dropped_output || !gaps.empty(); }
  [[nodiscard]] bool has_ended() const noexcept { return status > JobNodeStatus::running; }
  [[nodiscard]] bool has_failed() const noexcept {
    return status == JobNodeStatus::failed || status == JobNodeStatus::unreachable;
  }
  [[nodiscard]] bool is_awaited() const noexcept {
    return status == JobNodeStatus::waiting && absence == Absence::off;
  }
  /// Ends it without running its command.
  void leave_out(JobNodeStatus as, std::string why);
};

/// Begins the subject of a job that a service has started; its folder follows.
inline constexpr std::string_view grant_prefix = "for:";
/// The folder of the service for which the cluster acts. Empty for anyone else, whatever the subject of a token says.
[[nodiscard]] inline std::string granted_service(const Caller& by) {
  const bool is_own = by.jti.empty() && by.role == Role::admin && by.subject.starts_with(grant_prefix);
  return is_own ? by.subject.substr(grant_prefix.size()) : std::string();
}

struct JobRecord {
  std::string id, node_id, started_at, ended_at;
  std::int64_t started_seconds = 0;  ///< since 1970
  JobSpec spec;
  Caller by;
  TraceId trace{};  ///< of the request that has started it; not saved
  JobStatus status = JobStatus::running;
  std::string stopped_by;     ///< "max_failures", "cancel", "client", "write_failed"; empty: nothing
  bool is_cancelled = false;  ///< also when something else had stopped it before
  std::uint64_t log_end = 0;  ///< of its log when it was saved; a shorter log has lost rows in a crash
  std::vector<JobNode> nodes;
  /// The ControlStore's group, as long as other coordinators could continue the job (shared_jobs.hpp).
  std::string group;
  bool is_joining = false;      ///< the store has not yet confirmed a record of it
  std::uint64_t takeovers = 0;  ///< how often one has
  /// Of a retry: what the next one must know of earlier attempts, which may be deleted or on another coordinator by then.
  std::map<std::string, std::string> earlier_outcomes;
  std::uint64_t attempt = 0;         ///< orders the retries of a job
  bool is_restored = false;          ///< from a backup, which lacks the retries that followed it
  std::string successor;             ///< a later attempt that another coordinator has taken over
  bool owes_report = true;           ///< the NotificationSink has yet to learn of a failure
  std::uint64_t reported_count = 0;  ///< `unsuccessful_count` at the last report

  [[nodiscard]] JobSummary summary(bool with_nodes) const;
  [[nodiscard]] JobDescription description() const;
  /// For lists: the beginning of the command or script.
  [[nodiscard]] std::string text() const;
  /// For clients. A user whom a rule lets run a runbook does not get its text.
  [[nodiscard]] Value shown_request() const;
  [[nodiscard]] bool hides_text() const { return !spec.runbook.name.empty() && by.role != Role::admin; }
  /// Whether a schedule, a notification or a service has started it.
  [[nodiscard]] bool is_automatic() const {
    return !spec.runbook.name.empty() && by.jti.empty() &&
           (by.subject.starts_with("schedule:") || by.subject.starts_with("notify:") ||
            !granted_service(by).empty());
  }
  [[nodiscard]] Value audit_params() const;
  /// What is saved, and read again after a restart.
  [[nodiscard]] Value to_saved(bool with_nodes = true) const;
  /// Those of its members that change during the life of a job, without the nodes.
  [[nodiscard]] Value saved_state() const;
  [[nodiscard]] static Result<JobRecord> from_saved(const Value& saved);

  /// Leaves out a node whose command has not started, because of `stopped_by`.
  void skip(JobNode& node) const;
  /// Ends a node that this copy of the job has not started, although another copy may have.
  static void give_up(JobNode& node, std::string_view why);
  [[nodiscard]] std::uint64_t unsuccessful_count() const noexcept;  ///< of the nodes that have ended
  /// No command starts on a machine that was off after this time.
  [[nodiscard]] WallTime awaits_until() const {
    return WallTime(std::chrono::seconds(started_seconds + 1)) + wait_offline();
  }
  /// Whether a node that may still run the command has to be told of the cancel.
  [[nodiscard]] bool has_undelivered_cancel() const noexcept;
  /// Sets `status` from the nodes, and `ended_at` if it is not set yet.
  void end(std::string now);

  [[nodiscard]] std::vector<std::string> node_ids() const;
  [[nodiscard]] const std::string& first_attempt() const {
    return spec.retry_of.empty() ? id : spec.retry_of;
  }
  /// These two are zero without a limit, and for a job that does not wait.
  [[nodiscard]] std::chrono::milliseconds timeout() const {
    return spec.timeout.value_or(std::chrono::seconds(0));
  }
  [[nodiscard]] std::chrono::milliseconds wait_offline() const {
    return spec.wait_offline.value_or(std::chrono::seconds(0));
  }
  /// Machines that were off are neither failures nor part of a batch, so percentages do not include them, unless
  /// the job waits for them.
  [[nodiscard]] std::size_t reachable_count() const;
  [[nodiscard]] std::size_t batch_size() const { return batch_size(reachable_count()); }
  [[nodiscard]] std::size_t batch_size(std::size_t reachable) const;
};

/// The node at which a job was started; empty when this is no id of a job.
[[nodiscard]] inline std::string_view origin_of_job(std::string_view id) {
  const auto mark = id.find('-');
  return mark == id.npos ? std::string_view() : id.substr(mark + 1);
}

}  // namespace p2p
