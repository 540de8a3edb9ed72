// ServiceRuntime: what the node provides to one generation of a service through the SDK's Runtime: calls,
// timers, background tasks, logging and metrics.
//
// It owns the generation's background tasks and ends them before cleanup(). What a method requests happens on
// the loop where the method runs; background tasks run on the home loop.
//
// Threads:  the loop of the call; functions without a call (stop_tasks, set_status) the home loop; `post`,
//           `post_to`, `log_enabled` and `log` any.
// Lifetime: longer than the service's object.
#pragma once

#include <atomic>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include <p2p/detail/runtime.hpp>

#include "base/log/log.hpp"
#include "bridge/service_bridge.hpp"
#include "framework/background_watch.hpp"
#include "framework/service_metrics.hpp"
#include "framework/service_task.hpp"
#include "framework/timer_failures.hpp"

namespace p2p {

/// What all services of a node share.
struct ServiceDependencies {
  CallRunner& runner;  ///< of the home loop
  ServiceBridge& bridge;
  Log& log;
  ServiceMetrics& metrics;
  std::string node_version;
  /// Creates a service's private folder and returns its path.
  std::function<Result<std::string>(const std::string& service)> data_dir;
  std::vector<CallRunner*> side_runners{};  ///< of the side loops
  ResultCache* result_cache = nullptr;      ///< null: results are not cached
  /// Forwards an invalidation of cached results to the other nodes; home loop.
  std::function<void(const Value& results)> broadcast_invalidation{};

  /// The runner of the current thread's loop.
  [[nodiscard]] CallRunner& current_runner() const;
};

class ServiceRuntime final : public detail::Runtime {
 public:
  /// `role` is the role of the service's own identity.
  ServiceRuntime(ServiceDependencies& dependencies, std::string service, std::uint64_t generation, Role role);
  ServiceRuntime(const ServiceRuntime&) = delete;
  ServiceRuntime& operator=(const ServiceRuntime&) = delete;
  ~ServiceRuntime();

  void set_status(ServiceStatus status) noexcept { status_.store(status, std::memory_order_relaxed); }
  [[nodiscard]] const CallerPtr& identity() const noexcept { return identity_; }

  /// Like `spawn`, but `done` gets the exception, or null. After `limit` the task is cancelled.
  void run(std::string_view name, Task<> task, std::chrono::milliseconds limit, ServiceTask::OnEnd done);

  /// Cancels the background tasks; `done` runs once all have ended.
  void stop_tasks(Job done);
  /// Jobs of this generation on the thread pool: its code must stay loaded while there are any.
  [[nodiscard]] std::size_t blocking_jobs() const noexcept { return blocking_jobs_->load(); }
  /// Whether health_check has started one of them.
  [[nodiscard]] bool has_check_job() const noexcept { return check_jobs_.use_count() > 1; }
  [[nodiscard]] const TimerFailures& timer_failures() const noexcept { return timer_failures_; }
  [[nodiscard]] BackgroundReport background() const { return background_.report(executor_.clock().now()); }
  /// While timers are held, none of them begins a run.
  void hold_timers(bool held) noexcept { are_timers_held_ = held; }
  [[nodiscard]] bool is_finishing_timers() const noexcept { return are_timers_held_ && running_timers_ > 0; }

  std::coroutine_handle<> start_call(detail::PendingCall& call, Context* parent,
                                     std::coroutine_handle<> caller) override {
    return bridge_.start(call, parent, caller, identity_);
  }
  void finish_call(detail::PendingCall& call) override { bridge_.finish(call); }
  void drop_call(detail::PendingCall& call) noexcept override { bridge_.drop(call); }
  std::coroutine_handle<> next_item(detail::PendingCall& call, Context* parent,
                                    std::coroutine_handle<> reader) override {
    return bridge_.next_item(call, parent, reader, identity_);
  }
  bool take_item(detail::PendingCall& call) override { return bridge_.take_item(call); }

  void wait(detail::Waiting& waiting, std::int64_t after_ns) override;
  void wake(detail::Waiting& waiting) override;
  void forget(detail::Waiting& waiting) noexcept override;

  bool run_blocking(void (*work)(void*), void (*done)(void*), void* data) override;
  void post(void (*job)(void*), void* data) override;
  [[nodiscard]] void* loop_of(const Context& context) noexcept override;
  void post_to(void* loop, void (*job)(void*), void* data) override;
  void spawn(std::string_view name, Task<> task) override;
  void begin_timer_run(bool& held) override {
    held = are_timers_held_;
    if (!held) ++running_timers_;
  }
  void end_timer_run() override { --running_timers_; }
  void note_timer(const detail::Timer& timer, bool is_running) override {
    background_.note_timer(timer, is_running, executor_.clock().now());
  }

  [[nodiscard]] bool log_enabled(LogSeverity level) const noexcept override;
  void log(LogSeverity level, std::string_view text, const LogField* fields, std::size_t count) override;

  Value invalidate_results(const Value& results, bool everywhere) override;

  [[nodiscard]] detail::Cell& cell(std::string_view name, bool gauge) override;
  [[nodiscard]] std::string_view node_id() const noexcept override { return dependencies_.runner.node_id(); }
  [[nodiscard]] std::string_view node_version() const noexcept override { return dependencies_.node_version; }
  [[nodiscard]] std::string data_dir() override;
  [[nodiscard]] std::string_view status() const noexcept override {
    return status_name(status_.load(std::memory_order_relaxed));
  }
  [[nodiscard]] std::uint64_t generation() const noexcept override { return number_; }
  [[nodiscard]] double uptime_seconds() const noexcept override;
  [[nodiscard]] std::string wall_time() const override;

 private:
  void resume_soon(detail::Waiting& waiting);
  void begin_task(const std::string& name, Task<> body);
  /// The runner of the loop on which the waiting coroutine runs.
  [[nodiscard]] CallRunner& runner_of(const detail::Waiting& waiting) const noexcept {
    return CallRunner::runner_of(waiting.context, dependencies_.runner);
  }

  ServiceDependencies& dependencies_;
  ServiceBridge& bridge_;
  Executor& executor_;  // the home loop
  std::string service_, logger_;
  std::uint64_t number_;
  CallerPtr identity_;
  ServiceMetrics::MetricList& metrics_;
  TimerFailures timer_failures_;
  BackgroundWatch background_;
  std::size_t running_timers_ = 0;
  bool are_timers_held_ = false;
  std::atomic<ServiceStatus> status_{ServiceStatus::starting};
  Instant started_;
  std::list<std::unique_ptr<ServiceTask>> tasks_;
  std::shared_ptr<std::atomic<std::size_t>> blocking_jobs_ =
      std::make_shared<std::atomic<std::size_t>>(0);                        // shared with the jobs
  const std::shared_ptr<const void> check_jobs_ = std::make_shared<int>();  // each such job has a copy
  Job on_tasks_ended_;
  std::atomic<bool> stopping_{false};
};

}  // namespace p2p
