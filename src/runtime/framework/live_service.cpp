#include "framework/live_service.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "framework/declared_methods.hpp"
#include "framework/event_handlers.hpp"
#include "framework/program_times.hpp"
#include "framework/results_content.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds drain_poll_interval{5};  // how often a draining generation is checked
constexpr std::chrono::milliseconds long_drain_poll_interval{100};

constexpr std::chrono::seconds thread_end_time{1};  // for a service's own threads

// The runner enforces a program's timeouts itself, and gives the better reason.
constexpr std::chrono::seconds runner_margin{10};

FailureReason program_failure(const std::exception_ptr& thrown) {
  return {"start", exception_text(thrown), {}, 0, 0, {}};
}

bool is_start_timeout(const std::exception_ptr& thrown) {
  try {
    std::rethrow_exception(thrown);
  } catch (const Error& error) {
    return error.code() == Errc::timeout;
  } catch (...) {
    return false;
  }
}

FailureReason initialize_failure(std::string message) {
  return {"initialize", std::move(message), {}, 0, 0, {}};
}

FailureReason initialize_threw(const std::exception_ptr& thrown) {
  FailureReason reason = initialize_failure("initialize() failed: " + marked_exception_text(thrown));
  try {
    std::rethrow_exception(thrown);
  } catch (const Error& error) {
    reason.set_location(error.detail());  // present if the service runs in a process of its own
  } catch (...) {
  }
  return reason;
}

MethodOverrides with_debugging_time(MethodOverrides overrides, const std::vector<MethodInfo>& methods) {
  for (const MethodInfo& method : methods)
    overrides[method.name].timeout_ns = std::chrono::nanoseconds(debugging_time).count();
  return overrides;
}

}  // namespace

LiveService::LiveService(ServiceDependencies& dependencies, std::unique_ptr<ServiceInstance> instance,
                         std::uint64_t number, ServiceSettings settings, Quiesce quiesce,
                         ServiceTimeouts times)
    : dependencies_(dependencies),
      executor_(dependencies.runner.executor()),
      instance_(std::move(instance)),
      name_(instance_->name()),
      number_(number),
      times_(times),
      quiesce_(std::move(quiesce)),
      runtime_(dependencies, name_, number, settings.role),
      settings_(std::move(settings)) {
  times_.start = settings_.start;
  times_.stop = settings_.stop;
  if (program() == nullptr) return;
  times_.start += settings_.stop + runner_margin;  // a failed start is reported after the program has stopped
  // Its runner may have 1 GiB to unpack, and a unit of the previous node may still be stopping.
  if (!instance_->confinement().account.empty()) times_.start += longest_program_unpacking;
  times_.stop += runner_margin;
}

LiveService::~LiveService() {
  if (limit_timer_ != 0) executor_.cancel(limit_timer_);
}

std::optional<FailureReason> LiveService::prepare() {
  BaseService& object = instance_->object();
  object.service_name = name_;
  object.attach(&runtime_);
  object.config = settings_.config;
  instance_->configure_program(settings_);
  declared_domain_ = object.info.domain;
  if (!settings_.domain.empty()) object.info.domain = settings_.domain;
  info_ = object.info;
  if (auto failure = read_defaults(object.declared_methods())) return failure;
  if (auto failure = check(settings_.methods)) return failure;
  for (const MethodInfo& method : object.declared_methods())
    declared_public_.push_back(method.options.is_public);
  if (auto failure = check_event_handlers(settings_, object.declared_methods(), declared_public_))
    return failure;
  std::vector<std::string> rejected;
  generation_ = make_generation(settings_.methods, &rejected);
  for (const std::string& method : rejected)
    dependencies_.log.warn(
        "Registry", "{}: method {} is not registered: its name {}; rename the method", name_, method,
        method == "initialize" || method == "cleanup" ? "is reserved"
                                                      : "does not match [A-Za-z][A-Za-z0-9_]{0,63}");
  return std::nullopt;
}

std::optional<FailureReason> LiveService::check(const MethodOverrides& overrides) const {
  return check_overrides(overrides, settings_.file, parameters_of(instance_->object().declared_methods()));
}

GenerationPtr LiveService::make_generation(const MethodOverrides& overrides,
                                           std::vector<std::string>* rejected) {
  std::vector<MethodInfo>& methods = instance_->object().declared_methods();
  for (std::size_t i = 0; i < methods.size(); ++i) methods[i].options.is_public = declared_public_[i];
  auto generation = std::make_shared<Generation>(
      name_, number_, &instance_->object(), methods, dependencies_.runner.stats(), rejected,
      settings_.process.is_debugged ? with_debugging_time(overrides, methods) : overrides);
  // The service's own get_service_info reports its methods as they are now.
  for (MethodInfo& method : methods) {
    const MethodEntry* entry = generation->find(method.name);
    method.options.is_public = entry != nullptr && entry->is_public;
  }
  if (dependencies_.result_cache != nullptr)
    generation->use_result_cache(*dependencies_.result_cache, results_content(*this));
  for (const std::string& what : generation->loosened())
    dependencies_.log.warn("Registry", "{}: {}", settings_.file.empty() ? name_ : settings_.file, what);
  return generation;
}

void LiveService::initialize(std::function<void(std::optional<FailureReason>)> done,
                             const Admission& admission) {
  on_initialized_ = std::move(done);
  if (!admission) return run_initialize();
  admitting_ = std::make_shared<int>();
  admission([this, awaited = std::weak_ptr(admitting_)](const std::string& obstacle) {
    if (awaited.expired()) return;
    admitting_.reset();
    if (obstacle.empty()) return run_initialize();
    finish_initialize(FailureReason{"data", obstacle, {}, 0, 0, {}});
  });
}

void LiveService::run_initialize() {
  task_ = std::make_unique<ServiceTask>(dependencies_.runner, runtime_.identity(), "initialize");
  starting_ = true;
  start_time_limit(times_.start, [this] {
    abort_start(Stop::timeout,
                "initialize() did not return within " + fmt::format("{:.4g} s", seconds(times_.start)));
  });
  BaseService& object = instance_->object();
  Task<> start = detail::run_body([&object] { return object.initialize(); });
  if (const auto around = std::exchange(instance_->around_initialize, nullptr))
    start = around(runtime_, std::move(start));
  task_->start(std::move(start), [this](std::exception_ptr error) {
    starting_ = false;
    if (leaked_) return;
    stop_time_limit();
    if (!interruption_ && error && is_start_timeout(error)) interruption_ = Stop::timeout;
    std::optional<FailureReason> failure;
    if (!abort_reason_.empty())
      failure = initialize_failure(abort_reason_);
    else if (error)
      failure = program() != nullptr ? program_failure(error) : initialize_threw(error);
    executor_.post([this, failure = std::move(failure)]() mutable { finish_initialize(std::move(failure)); });
  });
}

void LiveService::precheck(std::uint16_t own_port, std::function<void(std::optional<FailureReason>)> done) {
  runtime_.run("precheck", instance_->precheck(own_port), times_.start,
               [done = std::move(done)](const std::exception_ptr& error) {
                 done(error ? std::optional(program_failure(error)) : std::nullopt);
               });
}

std::weak_ptr<Instant> LiveService::unlist() {
  linger_end_ = std::make_shared<Instant>(Instant::max());
  return linger_end_;
}

bool LiveService::resume() {
  if (linger_timer_ == 0) return false;
  executor_.cancel(std::exchange(linger_timer_, 0));
  linger_end_.reset();
  on_retired_ = nullptr;
  runtime_.set_status(ServiceStatus::running);
  return true;
}

void LiveService::set_start_limit(const StartLimit& limit) {
  times_.start += limit.time - settings_.start;
  instance_->set_start_limit(limit.time, limit.name);
}

void LiveService::cancel_initialize() {
  constexpr const char* cancelled = "initialize() was cancelled";
  if (starting_) abort_start(Stop::cancelled, cancelled);
  if (!std::exchange(admitting_, nullptr)) return;
  interruption_ = Stop::cancelled;
  executor_.post([this] { finish_initialize(initialize_failure(cancelled)); });
}

void LiveService::abort_start(Stop why, std::string message) {
  if (!abort_reason_.empty()) return;
  abort_reason_ = std::move(message);
  interruption_ = why;
  task_->stop(why);
  start_time_limit(times_.after_cancel, [this] {
    leak("initialize() kept running after it was cancelled");
    finish_initialize(initialize_failure(abort_reason_));
  });
}

void LiveService::finish_initialize(std::optional<FailureReason> failure) {
  if (!failure) runtime_.set_status(ServiceStatus::running);
  auto done = std::move(on_initialized_);
  done(std::move(failure));
}

void LiveService::retire(bool cleanup, std::function<void(End)> done) {
  needs_cleanup_ = cleanup;
  on_retired_ = std::move(done);
  if (leaked_) return on_retired_(End::leaked);
  runtime_.set_status(ServiceStatus::stopping);
  const Instant now = executor_.clock().now();
  // After a turn of every loop, no lookup that found this generation can still be about to pin it.
  quiesce_([this, now] { wait_for_calls(now); });
}

void LiveService::halt(std::function<void(End)> done) {
  keep_loaded_ = true;
  retire(true, std::move(done));
}

std::int64_t LiveService::running_calls() const {
  std::int64_t sum = generation_ == nullptr ? 0 : generation_->pins().sum();
  for (const GenerationPtr& earlier : earlier_generations_) sum += earlier->pins().sum();
  return sum;
}

std::int64_t LiveService::running_streams() const {
  std::int64_t sum = generation_ == nullptr ? 0 : dependencies_.runner.count_streams_of(*generation_);
  for (const GenerationPtr& earlier : earlier_generations_)
    sum += dependencies_.runner.count_streams_of(*earlier);
  return sum;
}

void LiveService::hold_timers(bool held) {
  runtime_.hold_timers(held);
  instance_->hold_timers(held);
}

bool LiveService::is_finishing_timers() const {
  return runtime_.is_finishing_timers() || instance_->is_finishing_timers();
}

/// Every call has a deadline, so the wait ends.
void LiveService::wait_for_calls(Instant since) {
  linger_timer_ = 0;
  if (needs_cleanup_ && is_lingering()) {
    linger_timer_ = executor_.post_at(executor_.clock().now() + long_drain_poll_interval,
                                      [this, since] { wait_for_calls(since); });
    return;
  }
  if (running_calls() == 0) return end_tasks();
  const Instant now = executor_.clock().now();
  const auto is_needed = [&](const GenerationPtr& each) {
    return !is_drain_limited_ && has_live_calls(*each, now - since);
  };
  const bool is_long = now - since >= times_.drain;
  if (is_long && !is_needed(generation_) && std::ranges::none_of(earlier_generations_, is_needed))
    return cancel_calls(now + times_.after_cancel);
  executor_.post_at(now + (is_long ? long_drain_poll_interval : drain_poll_interval),
                    [this, since] { wait_for_calls(since); });
}

/// The calls of other loops cannot be inspected from here, so they get the longest timeout that they can have.
bool LiveService::has_live_calls(Generation& generation, std::chrono::nanoseconds waited) const {
  const CallRunner& runner = dependencies_.runner;
  if (runner.has_live_calls_of(generation)) return true;
  return generation.pins().sum_outside_home() > 0 &&
         std::ranges::any_of(generation.methods(), [&](const MethodEntry* method) {
           return waited.count() < runner.timeout_of(*method);
         });
}

void LiveService::cancel_calls(Instant leave_at) {
  if (running_calls() == 0) return end_tasks();
  const Instant now = executor_.clock().now();
  if (now >= leave_at) {
    runtime_.stop_tasks([] {});
    return leak(std::to_string(running_calls()) + (running_calls() == 1 ? " call" : " calls") +
                " did not end after cancellation");
  }
  cancel_calls_of(generation_);
  for (const GenerationPtr& earlier : earlier_generations_) cancel_calls_of(earlier);
  executor_.post_at(now + drain_poll_interval, [this, leave_at] { cancel_calls(leave_at); });
}

void LiveService::cancel_calls_of(const GenerationPtr& generation) {
  generation->cut_off();
  dependencies_.runner.cancel_calls_of(*generation);
  for (CallRunner* side : dependencies_.side_runners)
    side->executor().post([side, generation] { side->cancel_calls_of(*generation); });
}

void LiveService::end_tasks() {
  start_time_limit(times_.stop, [this] { leak("a background task did not end when it was cancelled"); });
  runtime_.stop_tasks([this] {
    if (leaked_) return;
    stop_time_limit();
    run_cleanup();
  });
}

void LiveService::run_cleanup() {
  if (!needs_cleanup_) return unload(executor_.clock().now() + times_.after_cancel);
  instance_->set_stop_timeout(times_.stop);
  start_time_limit(times_.stop, [this] {
    is_cleanup_late_ = true;
    task_->stop(Stop::timeout);
    start_time_limit(times_.after_cancel, [this] { leak("cleanup() kept running after it was cancelled"); });
  });
  task_ = std::make_unique<ServiceTask>(dependencies_.runner, runtime_.identity(), "cleanup");
  BaseService& object = instance_->object();
  task_->start(detail::run_body([&object] { return object.cleanup(); }), [this](std::exception_ptr error) {
    if (leaked_) return;
    stop_time_limit();
    if (on_killed && (is_cleanup_late_ || instance_->was_killed_at_stop())) on_killed();
    if (error) dependencies_.log.error("Service." + name_, "cleanup() failed: {}", exception_text(error));
    executor_.post([this] { unload(executor_.clock().now() + times_.after_cancel); });
  });
}

void LiveService::unload(Instant leave_at) {
  const Instant now = executor_.clock().now();
  if (runtime_.blocking_jobs() == 0) return quiesce_([this] { finish_unload(); });
  if (now >= leave_at) return leak("work that it started with run_blocking did not finish in time");
  executor_.post_at(now + drain_poll_interval, [this, leave_at] { unload(leave_at); });
}

void LiveService::finish_unload() {
  task_.reset();
  if (std::exchange(keep_loaded_, false)) return std::exchange(on_retired_, {})(End::halted);
  wait_for_threads(executor_.clock().now() + thread_end_time);
}

/// A thread that cleanup() or the destructor has told to end may take a moment.
void LiveService::wait_for_threads(Instant leave_at) {
  const CodeLeft left = instance_->unload();
  const Instant now = executor_.clock().now();
  if (left.why == CodeLeft::Why::threads && now < leave_at) {
    executor_.post_at(now + drain_poll_interval, [this, leave_at] { wait_for_threads(leave_at); });
    return;
  }
  if (left.why != CodeLeft::Why::nothing)
    dependencies_.log.write(
        left.why == CodeLeft::Why::callable ? LogLevel::info : LogLevel::warn, "Hosting",
        fmt::format(
            "{}: the old code (generation {}) stays in memory ({} KiB) until the node exits: {}{}", name_,
            number_, (left.bytes + 1023) / 1024, left.reason,
            left.why == CodeLeft::Why::threads ? "; stop threads in cleanup()" : "; no action is needed"));
  leaked_ = left.why == CodeLeft::Why::threads;  // which may still use the object and its logger
  std::exchange(on_retired_, {})(leaked_                             ? End::leaked
                                 : left.why == CodeLeft::Why::loader ? End::mapped
                                                                     : End::unloaded);
}

/// From here on nothing of this generation is touched again, since its code may still be running.
void LiveService::leak(const std::string& why) {
  leaked_ = true;
  limit_timer_ = 0;
  if (settings().exclusive || settings().stateful) instance_->kill_process();
  if (on_killed && is_cleanup_late_) on_killed();
  dependencies_.log.warn(
      "Hosting",
      "{}: the old version (generation {}) stays in memory: {}; its memory is freed when the node restarts",
      name_, number_, why);
  if (on_retired_) {
    auto gone = std::move(on_retired_);
    gone(End::leaked);
  }
}

void LiveService::start_time_limit(std::chrono::milliseconds time, std::function<void()> on_expired) {
  stop_time_limit();
  limit_timer_ = executor_.post_at(executor_.clock().now() + time, [this, over = std::move(on_expired)] {
    limit_timer_ = 0;
    over();
  });
}

void LiveService::stop_time_limit() {
  if (limit_timer_ != 0) executor_.cancel(std::exchange(limit_timer_, 0));
}

}  // namespace p2p
