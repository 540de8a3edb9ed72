// SimulatedNode: the Runtime of a service under test, and the state behind ServiceHarness.
// simulated_node.cpp runs the service's coroutines; replaced_calls.cpp answers the calls that it makes.
//
// Threads: as in Runtime.
#pragma once

#include <set>

#include <p2p/detail/call_trace.hpp>
#include <p2p/testing.hpp>

#include "model/check_warnings.hpp"
#include "simulated_limits.hpp"
#include "simulated_loop.hpp"

namespace p2p::detail {

/// A coroutine that no other one awaits: a call, a background task, or a step such as initialize().
struct SimulatedCall {
  enum class Kind { call, task, step };

  void stop(Stop why);

  Kind kind = Kind::call;
  std::string name, user;
  CallTrace trace{};
  Context context;
  Duration began, limit;
  std::uint64_t deadline_timer = 0;
  bool is_stream = false;
  bool has_ended = false;
  bool was_read = false;  ///< the test has seen its error
  Value result;
  std::exception_ptr error;
  std::deque<Value> items;       ///< unread
  std::optional<Signal> demand;  ///< resumes a stream that has too many unread items
  Task<> task;
};

class SimulatedNode final : public Runtime, public ProgressListener {
 public:
  /// What the service has reported, from any thread.
  struct Reports {
    std::vector<ServiceHarness::Line> logs;
    std::map<std::string, Cell> metrics;
    std::vector<std::pair<double, std::string>> progress;
    Array invalidations;
  };

  explicit SimulatedNode(HarnessOptions harness_options);
  ~SimulatedNode();

  /// Whether a node would cache one result for all callers.
  [[nodiscard]] bool shares_results(const MethodInfo& method) const;
  SimulatedCall& begin_call(std::string_view method, Value arguments);
  /// Runs initialize(), config_changed() or cleanup() to its end, and throws what it throws.
  void run_step(std::string name, Task<> (BaseService::*step)(), Duration limit);
  /// Runs the loop until the call has ended or has an item.
  void wait_for(SimulatedCall& call);
  /// Gives calls `limit` to end, then cancels them and all tasks.
  void end_all(Duration limit);

  void add_failure(std::string text);
  /// Throws ServiceFailure for those that have not been thrown yet.
  void throw_failures();
  template <class Read>
  auto read_reports(Read read) {
    const std::lock_guard lock(mutex_);
    return read(reports_);
  }

  std::coroutine_handle<> start_call(PendingCall& call, Context* parent,
                                     std::coroutine_handle<> caller) override;
  void finish_call(PendingCall& call) override { drop_call(call); }
  void drop_call(PendingCall& call) noexcept override;
  std::coroutine_handle<> next_item(PendingCall& call, Context* parent,
                                    std::coroutine_handle<> reader) override;
  bool take_item(PendingCall& call) override;
  void wait(Waiting& waiting, std::int64_t after_ns) override { loop.wait(waiting, after_ns); }
  void wake(Waiting& waiting) override { loop.wake(waiting); }
  void forget(Waiting& waiting) noexcept override { loop.forget(waiting); }
  bool run_blocking(void (*work)(void*), void (*done)(void*), void* data) override;
  void post(void (*job)(void*), void* data) override;
  void spawn(std::string_view name, Task<> task) override;
  bool log_enabled(LogSeverity level) const noexcept override { return level >= LogSeverity::debug; }
  void log(LogSeverity level, std::string_view text, const LogField* fields, std::size_t count) override;
  Cell& cell(std::string_view name, bool gauge) override;
  std::string_view node_id() const noexcept override { return options.node_id; }
  std::string_view node_version() const noexcept override;
  std::string data_dir() override;
  std::string_view status() const noexcept override;
  std::uint64_t generation() const noexcept override { return 1; }
  double uptime_seconds() const noexcept override { return Duration{loop.now()}.seconds(); }
  std::string wall_time() const override;
  Value invalidate_results(const Value& results, bool everywhere) override;
  void progressed(double value, std::string_view text) override;

  enum class Phase { created, starting, running, draining, stopping };
  using Answers = std::map<std::string, ServiceHarness::Replacement>;  ///< by node

  HarnessOptions options;
  Value method_settings;  ///< `methods` of service.toml
  SimulatedLoop loop;
  SimulatedLimits limits;
  Phase phase = Phase::created;
  std::unique_ptr<BaseService> service;
  std::string user = "test";
  Role role = Role::admin;
  std::map<std::string, Answers> replacements;  ///< by method
  std::vector<ServiceHarness::RecordedCall> calls;

 private:
  /// Throws method_not_found. Turns an array of arguments into an object.
  const MethodInfo& prepare_call(std::string_view name, Value& arguments) const;
  SimulatedCall& add(SimulatedCall::Kind kind, std::string name, Duration limit);
  void launch(SimulatedCall& call, Task<> body);
  Task<> supervise(SimulatedCall& call, Task<> body);
  Task<> invoke(SimulatedCall& call, Value arguments);
  void judge_check(const SimulatedCall& call);
  void warn(const std::string& text);
  void warn_of_refusal(const PendingCall& call);

  Task<> answer(PendingCall& call);
  Task<Value> result_of(PendingCall& call);
  Task<Value> result_from(ServiceHarness::Replacement replacement, PendingCall& call);
  Task<Value> await_job(ServiceHarness::Replacement read_job, Value arguments);
  Answers answers_for(const PendingCall& call, const std::string& target);

  std::list<SimulatedCall> coroutines_;
  CheckHistory checks_;
  std::set<std::string> warned_methods_;
  std::chrono::system_clock::time_point started_ = std::chrono::system_clock::now();
  std::mutex mutex_;  // for the rest
  Reports reports_;
  std::vector<std::string> failures_;
  const Cell* timer_failures_ = nullptr;  // the gauge that a timer has just set
  std::string temporary_dir_;
};

[[nodiscard]] std::string text_of_exception(const std::exception_ptr& error);

}  // namespace p2p::detail
