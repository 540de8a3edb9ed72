// ProgramHost: speaks the host protocol for an unmodified program, which it starts, checks and stops once
// (docs/protocol/runner.md).
//
// Threads:  the only one of its process, which is a subreaper, ignores SIGPIPE and has no other children.
// Lifetime: until the loop has stopped.
#pragma once

#include <set>

#include "host/host_channel.hpp"
#include "runner/crash_reports.hpp"
#include "runner/program_check.hpp"
#include "runner/reload_signal.hpp"
#include "runner/traffic_watch.hpp"

namespace p2p {

class ProgramHost final : private HostListener {
 public:
  enum class Phase : std::uint8_t { waiting, starting, ready, stopping, ended };
  /// Runs when all processes are gone. `status` is the program's, as waitpid() gives it.
  using Ended = std::function<void(int status)>;

  ProgramHost(Loop& loop, ProgramPlace place, Ended ended);

  /// Says `hello` to the first node, or to one that adopts the program.
  void attach(UniqueFd connection, const std::string& token, ProgramOutput::Pipes output);
  /// Call it on SIGCHLD.
  void reap();
  void stop();
  void kill();

  [[nodiscard]] Phase phase() const noexcept { return phase_; }

 private:
  void on_request(std::int64_t id, std::string_view method, Value params) override;
  void on_notification(std::string_view method, Value params, std::size_t size) override;
  void on_response(std::int64_t id, Result<Value> greeting) override;
  void on_closed(const std::string& why, bool by_us) override;

  [[nodiscard]] Result<ProgramCommand> prepare(const Value& greeting);
  [[nodiscard]] Result<Value> precheck(const Value& greeting);
  [[nodiscard]] Result<void> start(const Value& greeting);
  void release_output(const Value& known_variables);
  void probe();
  void become_ready();
  void give_up(Error why);
  void signal_once(pid_t process);
  void check_health(std::int64_t id);
  void on_exit(int status);
  void end(const Error& why);
  void report_dropped_output();
  void report_reload(const Result<std::int64_t>& change);
  void report_traffic(const std::string& traffic);
  /// `step` runs only if the phase is still the same.
  void after(std::chrono::nanoseconds time, Job step);
  [[nodiscard]] std::string name() const;

  Loop& loop_;
  const ProgramPlace place_;
  Ended ended_;
  Phase phase_ = Phase::waiting;
  std::shared_ptr<HostChannel> channel_;  // null while there is no node
  std::optional<std::int64_t> shutdown_id_;
  ProgramOrder order_;
  Endpoint address_;
  ProgramOutput output_{loop_};
  std::optional<ProgramOutput::Pipes> held_pipes_;  // until the node responds to `hello`
  ReloadSignal reload_{loop_, output_, std::bind_front(&ProgramHost::report_reload, this)};
  TrafficWatch traffic_{loop_, output_, std::bind_front(&ProgramHost::report_traffic, this)};
  std::unique_ptr<ProgramCheck> check_;
  std::string last_check_ = "it has not responded";
  Instant started_at_{};
  CrashFiles packaged_reports_;
  pid_t pid_ = 0;
  std::optional<int> status_;
  std::optional<Error> start_failure_;
  std::set<pid_t> signalled_;
};

}  // namespace p2p
