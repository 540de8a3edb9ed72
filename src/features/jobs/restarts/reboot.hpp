// Reboot: the part of a reboot or patch job that runs on the machine itself. To the job it looks like a command whose output
// tells the progress. A patch begins with the first phase, and skips those that it does not need.
//
//   patching ─▶ preparing ⇄ draining ─▶ rebooting ─▶ checking ─▶ ended
//
// Each step is saved before it is taken or reported, so the node continues after its next start. The machine counts as
// rebooted only when its boot id has changed. A node whose machine does not pass the check stays drained, and
// the next job checks it even if it needs no reboot.
//
// Threads: one. It does no I/O. Limits: one reboot at a time; the next one replaces its record.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include <system/detached_commands.hpp>

#include "base/time/clock.hpp"
#include "feature/node_drain.hpp"
#include "jobs/restarts/restart_findings.hpp"

namespace p2p {

class Reboot {
 public:
  /// Running calls are given so long to finish before the machine goes down.
  static constexpr std::chrono::seconds longest_drain{30};
  static constexpr std::chrono::seconds pause_between_checks{2};

  using Order = system_service::DetachedOrder;
  using Reply = system_service::DetachedCommands::Reply;

  struct Machine {
    std::string boot_id;  ///< empty: unknown
    bool has_systemd = false;
    std::function<std::string()> reboot_reason;  ///< empty: no reboot is needed
    std::function<bool()> is_drained;
    std::function<void(bool)> set_drained;
    std::function<std::uint64_t()> running_calls;
    /// Runs a command line as root. `done` is as for CommandTasks::run.
    std::function<void(const std::string& command, std::chrono::milliseconds limit,
                       std::function<void(Value ended)> done)>
        run;
    std::function<void()> stop_command;
    /// Durably. `done` runs later.
    std::function<void(const Value& record, std::function<void(Result<void>)> done)> save;
    std::function<void()> on_progress;  ///< `read` has something new
    std::function<bool(const Value& credential)> is_revoked = [](const Value&) { return false; };
    std::function<void(RestartOptions options, std::function<void(RestartVerdict)> done)> check_restart{};
    /// The program that installs updates, which outlives the node. As in DetachedCommands.
    std::function<void(const Order& order, Reply done)> start_patch{};
    std::function<void(const std::string& job, std::uint64_t after, Reply done)> read_patch{};
    std::function<void(const std::string& job)> stop_patch{};
    std::function<std::string()> kernel_warning = [] { return std::string(); };
    /// As in NodeDrain; null: the node has no copies.
    std::function<void(const NodeDrain::DrainOptions&)> drain_after_moves{};
    std::function<std::vector<NodeDrain::Move>()> moves = [] { return std::vector<NodeDrain::Move>(); };
    std::function<NodeDrain::DrainStatus()> drain_status = [] { return NodeDrain::DrainStatus(); };
    /// As in ProgramShutdown. `done` may run inside the call.
    std::function<void(const std::function<void()>& done)> stop_programs = [](const auto& done) { done(); };
    std::function<void()> resume_programs = [] {};
    /// As in LiveVersions.
    std::function<std::map<std::string, std::string>(Instant since)> kills_since{};
  };

  /// `saved`: the last record that was saved, or null.
  Reboot(const Clock& clock, Machine machine, const Value& saved);
  /// Call it once, when the node can be drained.
  void resume();

  [[nodiscard]] bool knows(const std::string& job) const { return !job.empty() && job == record_.job; }
  /// For an order with `reboot` or `patch`. After an error nothing was done.
  [[nodiscard]] Result<void> start(const Order& order);
  /// Returns whether it was still running. A reboot that systemd has begun cannot be stopped.
  bool cancel();
  /// The job has read the outcome, so the next one may replace it.
  void release() { unread_until_ = {}; }
  /// Call it once a second.
  void step();
  /// The result of system.read_command, with an attachment.
  [[nodiscard]] Value read(std::uint64_t after) const;

 private:
  static constexpr std::size_t max_output = std::size_t{768} << 10;

  enum class Phase { ended, patching, preparing, draining, rebooting, checking };
  struct Record {
    std::string job{}, boot_id{}, check{};
    Phase phase = Phase::ended;
    std::int64_t started_ms = 0, limit_ms = 0;  // since 1970, and from then on
    bool was_drained = false;                   ///< by an operator, and not by an earlier reboot
    bool is_unchecked =
        false;  ///< the machine has rebooted, in this job or an earlier one, and has not passed a check since
    bool holds_drain = false;  ///< a failed reboot has left the node drained, and nobody has resumed it
    std::string output{};
    Value ended{}, credential{};
    Value patch{}, restart{};      ///< as in the order
    std::uint64_t patch_read = 0;  ///< the offset in the program's output
    Value warnings{};              ///< about the outages that the reboot causes

    [[nodiscard]] Value to_value() const;
    [[nodiscard]] static Record of(const Value& saved);
  };

  void notice_resume();
  void start_patch(const Order& order);
  void follow_patch();
  void add_patch_output(const Value& item);
  void finish_patch(const Value& ended);
  void reboot_if_needed();
  void prepare();
  void check_restart(std::function<void(const std::string& warning)> then);
  void wait_for(const std::string& obstacle);
  void begin_drain();
  void undo_drain();
  [[nodiscard]] bool may_stop_services();
  void drain();
  void stop_programs(const std::string& line);
  void record_reboot(const std::string& line);
  void request_reboot();
  void await_boot();
  void check();
  void run(const std::string& command, std::function<void(const Value& ended)> then);
  void enter(Phase phase, const std::string& line, std::function<void(const Result<void>&)> then = {});
  void end(Value ended, const std::string& line = {});
  void give_up(const std::string& why);
  void end_drained(std::string status, const std::string& why);
  [[nodiscard]] std::int64_t elapsed_ms() const;

  const Clock& clock_;
  const Machine machine_;
  Record record_, reported_;                    // readers see what has been saved
  bool is_busy_ = true, is_cancelled_ = false;  // nothing happens before `resume`
  bool is_undecided_ = false;  // whether a reboot is needed, which a running package manager may change
  Instant waiting_since_{};    // for running calls, or for the next check
  std::chrono::milliseconds time_for_reboot_{};  // and, before that, for the wait
  Instant wait_until_{}, unread_until_{};
  std::string obstacle_;  // that was last reported
};

}  // namespace p2p
