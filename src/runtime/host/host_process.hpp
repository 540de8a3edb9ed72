// HostProcess: the separate process of a service: forwards its output to the log, enforces its limits, and
// reports why it has ended.
//
// Threads:  the main loop's. The kernel kills the process when the thread of the pool that started it ends.
// Lifetime: destroying it kills the whole process group without calling `ended`. `ended` may destroy it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/log/log.hpp"
#include "host/account_process.hpp"
#include "host/group_usage.hpp"
#include "host/line_pipe.hpp"
#include "net/processes/child_process.hpp"

namespace p2p {

class ProcessFence;

class HostProcess {
 public:
  /// `why`: "was ended by signal 11 (SIGSEGV)"; `last_line`: the last relevant line on stderr.
  using Ended = std::move_only_function<void(std::string why, std::string last_line)>;

  /// Its output is written to `log` with the name `logger`. Without `account`, it runs under the node's.
  [[nodiscard]] static Result<std::unique_ptr<HostProcess>> start(Loop& loop, Log& log, std::string logger,
                                                                  ChildSpec spec,
                                                                  const std::optional<AccountSpec>& account,
                                                                  AccountProcess::Options options,
                                                                  Ended ended);
  HostProcess(const HostProcess&) = delete;
  HostProcess& operator=(const HostProcess&) = delete;
  ~HostProcess();

  /// Null under the node's account.
  [[nodiscard]] const AccountProcess* unit() const noexcept { return unit_.get(); }
  /// As in AccountProcess.
  void detach() {
    if (unit_) unit_->detach();
  }
  /// As of the last check of the limits.
  [[nodiscard]] const ProcessSample& sample() const noexcept { return unit_ ? unit_->sample() : sample_; }
  [[nodiscard]] std::size_t memory_bytes() const noexcept {
    return static_cast<std::size_t>(sample().memory_bytes);
  }
  /// Set when `ended` is called, unless it never ran.
  [[nodiscard]] const ProcessExit& exit() const noexcept { return exit_; }
  /// Gets each line of its output, also those that the log drops.
  std::function<void(std::string_view line)> on_line;
  /// Whether the node or a limit has ended it.
  [[nodiscard]] bool knows_reason() const noexcept { return !why_.empty(); }
  /// Why the node or a limit is ending it, before `ended` is called; otherwise empty.
  [[nodiscard]] std::string reason_so_far() { return why_.empty() && unit_ ? unit_->memory_reason() : why_; }
  /// Whether the node or the kernel is ending it, or has ended it, at its limit of memory.
  [[nodiscard]] bool is_out_of_memory();
  /// Whether it has ended because its unit did not find the program.
  [[nodiscard]] bool lacks_program() const noexcept { return lacks_program_; }
  /// Checks the limits; call it once per second.
  void check_limits();
  /// Ends the process. kill(): at once. terminate_gracefully(): SIGUSR1, so that it can log what it is doing;
  /// after 1 s SIGTERM, so that it can clean up; after 5 s SIGKILL.
  void kill(std::string why);
  void terminate_gracefully(std::string why);

  /// Logs each line at the level that it states, if any, whichever stream it is on.
  void use_stated_levels() noexcept { uses_stated_levels_ = true; }
  /// Whether another log line of this service may be written: 1,000 per second, up to 5,000 in a burst.
  /// Further lines are counted as dropped.
  [[nodiscard]] bool may_log();
  /// Adds lines that the process itself has dropped (more than 0) to the count of dropped lines.
  void count_dropped(std::int64_t lines);
  /// For a child process. It gets fewer open files than `wanted` if the node may not raise its own limit.
  [[nodiscard]] ProcessSettings::Limits granted(ProcessSettings::Limits wanted) const;

 private:
  HostProcess(Loop& loop, Log& log, std::string logger, const ProcessSettings::Limits& limits, Ended ended);
  void on_output(LogLevel level, std::string_view written);
  void on_exit(const ChildResult& result);
  void log_dropped_lines();
  void remember_line(std::string_view line);
  void after(std::chrono::milliseconds time, void (HostProcess::*step)());
  void tell_fence();
  void terminate();
  void kill_now() { signal(9); }
  void signal(int number) { return unit_ ? unit_->signal(number) : child_->signal(number); }
  [[nodiscard]] pid_t pid() const noexcept { return child_ ? child_->pid() : 0; }

  Loop& loop_;
  Log& log_;
  const std::string logger_;
  const std::int64_t memory_;  // bytes; 0: no limit
  ResourceLimiter guard_;
  Ended ended_;
  LinePipe output_, errors_;
  std::string last_line_;
  Instant last_line_at_{};
  std::string why_;  // why we have ended it; empty: we have not
  std::shared_ptr<ProcessFence> fence_;
  std::unique_ptr<ChildProcess> child_;  // either this or `unit_`
  std::unique_ptr<AccountProcess> unit_;
  Executor::TimerId timer_ = 0;
  bool is_measuring_ = false, uses_stated_levels_ = false;
  ProcessSample sample_;
  ProcessExit exit_;
  double lines_left_;
  std::uint64_t lines_dropped_ = 0;
  Instant lines_counted_at_{};
  std::shared_ptr<const void> alive_ = std::make_shared<int>();
  bool lacks_program_ = false, is_out_of_memory_ = false;
};

}  // namespace p2p
