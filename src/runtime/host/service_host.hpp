// ServiceHost: starts and controls the separate process of a service, and speaks the host protocol with it
// (docs/protocol/service-host.md).
//
//   start()                starts the process, which connects and sends `hello`; `declared` gets its methods
//   HostCall               sends requests: initialize when the dependencies run, call methods, shut down
//   on_unexpected_exit()   is called when the process ends unexpectedly; its running calls fail at once
//
// Once per second it checks the limits of the process. It pings the process, and ends it when it does not
// respond.
//
// Threads:  the main loop's.
// Lifetime: its instance's. Destroying it kills the process and its whole group.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>

#include "framework/service_runtime.hpp"
#include "host/account_process.hpp"
#include "host/crash_reporter.hpp"
#include "host/declared_service.hpp"
#include "host/host_call.hpp"
#include "host/host_channel.hpp"
#include "host/host_process.hpp"
#include "host/leftover_processes.hpp"
#include "host/lingering_work.hpp"
#include "host/nested_call.hpp"
#include "net/sockets/one_shot_unix_listener.hpp"

namespace p2p {

class ProgramPorts;

/// The folder of each unit that is being stopped.
using StoppingUnits = std::multiset<std::string>;

/// What a program was given at its start.
struct ProgramStart {
  std::string host{};
  std::uint16_t port = 0;
  std::string variables{};        ///< a digest
  std::shared_ptr<void> claim{};  ///< of a survivor, which is stopped when this is released
};

/// Tells the next node which unit of a program serves.
struct ProgramRecorder {
  std::function<void(const UnitRunner&, const ProgramStart&)> write{};
  std::function<void(std::uint32_t slot)> forget{};
};

/// How to start the process of a service.
struct HostLaunch {
  std::string folder;             ///< name of the folder; the service's name in messages until `hello`
  std::vector<std::string> argv;  ///< without the two arguments that the protocol adds
  std::string directory;          ///< the service's folder
  std::string
      saved_directory{};  ///< keeps the code of a script that runs from `directory`, for a later start
  std::string socket;     ///< path of the Unix socket to which it connects
  std::vector<std::string> environment;
  std::string token;
  Role role = Role::operator_;  ///< of the service's own identity
  bool is_isolated = false;     ///< see call_cap.hpp
  bool is_stateful = false;
  CallAudit* audit = nullptr;  ///< for refused calls
  LeftoverProcesses* leftovers = nullptr;
  ProgramPorts* ports = nullptr;
  std::optional<ProgramStart> adopted{};  ///< the program has survived the previous node
  ProgramRecorder record{};               ///< set if the program outlives this one
  /// If set, the user starts the process by hand. With `.sh`, this path has a script for that; with `.env`, its variables.
  std::string manual_stem;
  ProcessSettings::Limits limits;
  std::chrono::milliseconds start_timeout{30'000};  ///< time limit for `hello`
  Value node = Value::object();                     ///< more members for the response to `hello`
  std::shared_ptr<ProcessFence> fence{};            ///< of an exclusive service
  std::optional<AccountSpec> account{};  ///< if set, it runs under its own account, and `socket` is not used
  std::shared_ptr<StoppingUnits> stopping_units = std::make_shared<StoppingUnits>();
  std::string why_shared{};                  ///< as in Confinement
  std::optional<ProgramSettings> program{};  ///< if set, `argv` starts the runner, which is its host
  std::shared_ptr<ProcessWatch> watch{};     ///< gets its usage and its crash
  std::string content{};                     ///< the hash of its version
};

class ServiceHost final : private HostListener {
 public:
  using Declared = std::move_only_function<void(Result<DeclaredService>)>;
  using ExitHandler = std::move_only_function<void(std::string why)>;

  ServiceHost(Loop& loop, Log& log, CallRunner& home, HostLaunch launch);
  ServiceHost(const ServiceHost&) = delete;
  ServiceHost& operator=(const ServiceHost&) = delete;
  ~ServiceHost();

  /// `declared` is called once, from the loop. The detail of an error has `file`, `line` and `traceback` if
  /// the process has reported them.
  void start(Declared declared);
  /// `handler` is called from the loop when the process ends unexpectedly.
  void on_unexpected_exit(ExitHandler handler) {
    exit_handler_ = std::move(handler);
    if (has_ended()) call_exit_handler();
  }

  /// Sets the runtime of the service, which the process uses for its calls and counters.
  void attach(detail::Runtime& runtime) noexcept { runtime_ = &runtime; }
  /// Kills the process; `why` becomes the reason in errors.
  void kill(const std::string& why);
  /// For a start that has failed before the process was told to initialize.
  void report_failed_start(const Error& why);
  /// From now on the end of the process is expected.
  void expect_exit() noexcept { stopping_ = true; }
  [[nodiscard]] bool has_ended() const noexcept { return !end_reason_.empty(); }
  [[nodiscard]] bool was_killed_at_stop() const noexcept { return was_killed_at_stop_; }
  /// As in LiveService. Does nothing unless the process has announced timers in `hello`.
  void hold_timers(bool held);
  [[nodiscard]] bool is_finishing_timers() const noexcept { return hold_id_ != 0 && !has_ended(); }
  /// As of its last response to `ping`.
  [[nodiscard]] const BackgroundReport& background() const noexcept { return background_; }
  /// The `ticket` of an `invoke` with this context.
  [[nodiscard]] std::int64_t ticket_for(const Context& context);
  /// The language as reported in `hello`: "python 3.11.2".
  [[nodiscard]] const std::string& language() const noexcept { return language_; }
  [[nodiscard]] std::size_t memory_bytes() const { return process_ ? process_->memory_bytes() : 0; }
  [[nodiscard]] Confinement confinement() const;
  [[nodiscard]] const HostLaunch& launch() const noexcept { return launch_; }
  /// Null under the node's account, and after the end.
  [[nodiscard]] const AccountProcess* unit() const noexcept { return process_ ? process_->unit() : nullptr; }
  /// As in AccountProcess.
  void detach() {
    if (process_) process_->detach();
  }
  /// None under the node's account.
  [[nodiscard]] std::optional<std::string> own_data_dir() const;
  [[nodiscard]] bool has_answered_hello() const noexcept { return hello_response_sent_; }
  /// Does nothing before the response to `hello`, or after the end.
  void notify(std::string_view method, const Value& params);
  /// Gets the notifications of a runner that are not part of the host protocol.
  std::function<void(std::string_view method, const Value& params)> on_runner_notification;

  // Called by HostCall.
  [[nodiscard]] std::int64_t respond_to_hello(HostCall& call, Value response);
  [[nodiscard]] std::int64_t wait_for_exit(HostCall& call);
  [[nodiscard]] Result<std::int64_t> send_request(HostCall& call, std::string_view method, Value params);
  void abandon_call(std::int64_t id, bool late);
  void grant(std::int64_t id, std::size_t items);

 private:
  static constexpr std::int64_t start_call_id = -1,
                                exit_call_id =
                                    -2;  ///< ids of the calls that wait for `ready` and for the exit
  static constexpr std::size_t max_queued_bytes =
      8 * 1024 * 1024;  ///< bytes in the output buffer before calls are rejected
  static constexpr std::size_t max_stuck_calls =
      32;  ///< cancelled calls without a response, before the process counts as hanging

  void on_connected(UniqueFd connection);
  void on_hello(std::int64_t id, const Value& params);
  void fail_start(Error why);
  void on_request(std::int64_t id, std::string_view method, Value params) override;
  void on_notification(std::string_view method, Value params, std::size_t size) override;
  void on_response(std::int64_t id, Result<Value> result) override;
  void on_closed(const std::string& why, bool by_us) override;
  void write_log(const Value& params);
  void log_traceback(const Value& detail);
  [[nodiscard]] std::string running_methods() const;
  void on_writable() override;
  void update_metrics(const Value& params);
  void invalidate(const Value& params);
  void start_nested_call(std::int64_t id, bool is_broadcast, Value params);
  [[nodiscard]] const Context* running_call(const Value& id) const;
  [[nodiscard]] Result<LateCall> admit_late_call(const Value& params);
  void finish_nested_call(std::int64_t id, Result<Value> result);
  void stop_overdue_calls(Instant now);
  void cancel_nested_calls(const Context& context);
  void on_exit(std::string why, const std::string& last_line);
  void finish(std::string why);
  void fail_calls(const std::string& why);
  void send_hello_response(Value greeting);
  void await_predecessors(Value greeting, Instant until);
  void answer_hello(Value greeting);
  void call_exit_handler();
  void note_program_failure(const Value& params);
  void on_program_failed(const Value& params);
  void tick();
  void report_exit(const std::string& why);
  [[nodiscard]] std::string name() const { return "Service." + service_; }

  Loop& loop_;
  Log& log_;
  CallRunner& home_;
  const HostLaunch launch_;
  CrashReporter crash_{launch_.watch, launch_.folder, launch_.content};
  ProcessExit exit_;
  std::string service_, language_;
  std::string account_;  // empty: the node's
  detail::Runtime* runtime_ = nullptr;
  std::unique_ptr<CallCap> cap_;
  std::unique_ptr<LateCalls> late_calls_;  // from `hello` on
  BackgroundReport background_;
  Declared declared_;
  ExitHandler exit_handler_;
  LeftoverProcesses::Mark mark_;
  std::unique_ptr<OneShotUnixListener> acceptor_;
  std::unique_ptr<HostChannel> channel_;
  std::unique_ptr<HostProcess> process_;
  std::optional<std::int64_t> hello_id_;  // id of the `hello` request until the response is sent
  std::optional<Value> hello_response_;   // the response, if it is ready before `hello` arrives
  std::unordered_map<std::int64_t, HostCall*> calls_;
  std::unordered_map<std::int64_t, Instant> abandoned_calls_;  // cancelled calls without a response
  std::unordered_map<std::int64_t, std::unique_ptr<NestedCall>> nested_;
  LingeringWork lingering_;
  Instant pinged_at_{};
  std::int64_t ping_id_ = 0;
  std::optional<std::int64_t> check_id_;  // of the last health check
  std::int64_t hold_id_ = 0;              // of the request `hold_timers`, until its response
  bool has_timers_ = false;
  bool was_ended_by_node_ = false;   // or by a limit
  bool was_killed_at_stop_ = false;  // by its runner
  Executor::TimerId timer_ = 0;
  bool stopping_ = false;
  bool connection_closed_ = false;  // the connection is closed
  bool hello_response_sent_ = false;
  std::string program_failure_;  // as its runner has reported it
  std::string program_cause_;    // the same without its output; not masked
  std::string exit_reason_;      // the process has exited, the connection is still open
  std::string end_reason_;       // why it has ended; empty while it runs
  std::string last_line_;  // its running methods and last output; only for the log, because callers may not
                           // be allowed to see it
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace p2p
