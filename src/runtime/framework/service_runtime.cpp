#include "framework/service_runtime.hpp"

#include <limits>
#include <optional>

#include <p2p/blocking.hpp>

#include "model/service_health.hpp"
#include "registry/concurrency_slot.hpp"

namespace p2p {
namespace {

constexpr std::uint64_t waits_without_timer = std::numeric_limits<std::uint64_t>::max();

/// Runs on the home loop. An invalid entry does not keep the others from being applied.
Result<Value> invalidate_locally(ServiceDependencies& dependencies, const std::vector<Invalidation>& all,
                                 const Value& results, bool on_all_nodes) {
  Value concerned = Value::array();
  std::optional<Error> error;
  for (const Invalidation& invalidation : all) {
    const auto paths =
        invalidate_results(dependencies.runner.snapshot(), dependencies.result_cache, invalidation);
    if (!paths) error = paths.error();
    for (const std::string& path : paths.value_or(std::vector<std::string>())) concerned.push_back(path);
  }
  if (error) return fail(*std::move(error));
  if (on_all_nodes && dependencies.broadcast_invalidation) dependencies.broadcast_invalidation(results);
  return concerned;
}

}  // namespace

CallRunner& ServiceDependencies::current_runner() const {
  if (side_runners.empty() || runner.executor().on_loop()) return runner;
  for (CallRunner* side : side_runners)
    if (side->executor().on_loop()) return *side;
  return runner;
}

ServiceRuntime::ServiceRuntime(ServiceDependencies& dependencies, std::string service,
                               std::uint64_t generation, Role role)
    : dependencies_(dependencies),
      bridge_(dependencies.bridge),
      executor_(dependencies.runner.executor()),
      service_(std::move(service)),
      logger_("Service." + service_),
      number_(generation),
      identity_(service_caller(service_, dependencies.runner.node_id(), role)),
      metrics_(dependencies.metrics.metrics_of(service_)),
      started_(executor_.clock().now()) {}

ServiceRuntime::~ServiceRuntime() = default;

void ServiceRuntime::wait(detail::Waiting& waiting, std::int64_t after_ns) {
  waiting.owner = this;
  waiting.interrupt = [](detail::Waiting& stopped) {
    static_cast<ServiceRuntime*>(stopped.owner)->resume_soon(stopped);
  };
  waiting.context->waiting = &waiting;
  waiting.timer = waits_without_timer;
  if (after_ns > std::numeric_limits<std::int64_t>::max() / 2)
    return;  // never, or in more than a hundred years
  Executor& loop = runner_of(waiting).executor();
  waiting.timer = loop.post_at(loop.clock().now() + std::chrono::nanoseconds(after_ns),
                               [this, &waiting] { wake(waiting); });
}

void ServiceRuntime::wake(detail::Waiting& waiting) {
  forget(waiting);
  runner_of(waiting).run_step(waiting.context, waiting.waiter);
}

void ServiceRuntime::forget(detail::Waiting& waiting) noexcept {
  if (waiting.timer != 0 && waiting.timer != waits_without_timer)
    runner_of(waiting).executor().cancel(waiting.timer);
  waiting.timer = 0;
  waiting.context->waiting = nullptr;
}

/// Posted, not resumed directly: the code that stops a call may be in the middle of another operation.
void ServiceRuntime::resume_soon(detail::Waiting& waiting) {
  Executor& loop = runner_of(waiting).executor();
  if (waiting.timer != waits_without_timer) loop.cancel(waiting.timer);
  waiting.timer = loop.post_at(loop.clock().now(), [this, &waiting] { wake(waiting); });
}

bool ServiceRuntime::run_blocking(void (*work)(void*), void (*done)(void*), void* data) {
  Executor& loop = dependencies_.current_runner().executor();
  const CallStats::Method* const method = dependencies_.current_runner().work().current_method();
  const bool is_of_check = method != nullptr && method->method == health_check_method;
  // `data` is a job of this node's own libp2psdk.so.
  auto slot = ConcurrencySlot::of(*static_cast<detail::BlockingJob*>(data)->waiting->context);
  ++*blocking_jobs_;
  const bool accepted = loop.run_blocking_for(
      BlockingFor::service,
      [&loop, work, done, data, jobs = blocking_jobs_, slot = std::move(slot),
       check = is_of_check ? check_jobs_ : nullptr, trace = LogScope::current()]() mutable {
        const LogScope scope(trace);
        work(data);
        loop.post([done, data, jobs, slot = std::move(slot)]() mutable {
          slot.reset();
          done(data);
          --*jobs;
        });
      });
  if (!accepted) --*blocking_jobs_;
  return accepted;
}

void ServiceRuntime::post(void (*job)(void*), void* data) {
  executor_.post([job, data] { job(data); });
}

void* ServiceRuntime::loop_of(const Context& context) noexcept {
  return &CallRunner::runner_of(&context, dependencies_.runner).executor();
}

void ServiceRuntime::post_to(void* loop, void (*job)(void*), void* data) {
  static_cast<Executor*>(loop)->post([job, data] { job(data); });
}

/// May be called by a method on a side loop; the task itself runs on the home loop from its beginning.
void ServiceRuntime::spawn(std::string_view name, Task<> task) {
  if (stopping_)
    throw Error(Errc::unavailable, "the background task was not started because the service is stopping");
  if (&dependencies_.current_runner() == &dependencies_.runner)
    return begin_task(std::string(name), std::move(task));
  executor_.post([this, called = std::string(name), body = std::move(task)]() mutable {
    if (stopping_)
      return dependencies_.log.debug(logger_, "task {} was not started: the service is stopping", called);
    begin_task(called, std::move(body));
  });
}

void ServiceRuntime::begin_task(const std::string& name, Task<> task) {
  tasks_.push_back(std::make_unique<ServiceTask>(dependencies_.runner, identity_, name));
  const auto place = std::prev(tasks_.end());
  // Started from the top of the loop, so that `spawn` returns before the task's first line runs.
  executor_.post([this, place, body = std::move(task)]() mutable {
    const std::uint64_t crashes = background_.note_start((*place)->name(), executor_.clock().now());
    (*place)->start(std::move(body), [this, place, crashes](const std::exception_ptr& error) {
      if (!error) {
        background_.note_success((*place)->name(), crashes);
      } else if (!stopping_) {
        dependencies_.log.error(logger_, "task {} failed: {}", (*place)->name(), exception_text(error));
        background_.note_crash((*place)->name());
      }
      tasks_.erase(place);
      if (stopping_ && tasks_.empty() && on_tasks_ended_) executor_.post(std::move(on_tasks_ended_));
    });
    if (stopping_)
      for (const auto& running : tasks_) running->stop(Stop::cancelled);
  });
}

void ServiceRuntime::run(std::string_view name, Task<> task, std::chrono::milliseconds limit,
                         ServiceTask::OnEnd done) {
  tasks_.push_back(std::make_unique<ServiceTask>(dependencies_.runner, identity_, std::string(name)));
  const auto place = std::prev(tasks_.end());
  const auto timer =
      executor_.post_at(executor_.clock().now() + limit, [place] { (*place)->stop(Stop::timeout); });
  (*place)->start(
      std::move(task), [this, place, timer, ended = std::move(done)](std::exception_ptr error) mutable {
        executor_.cancel(timer);
        tasks_.erase(place);
        executor_.post(
            [ended = std::move(ended), error = std::move(error)]() mutable { ended(std::move(error)); });
        if (stopping_ && tasks_.empty() && on_tasks_ended_) executor_.post(std::move(on_tasks_ended_));
      });
}

void ServiceRuntime::stop_tasks(Job done) {
  stopping_ = true;
  if (tasks_.empty()) return executor_.post(std::move(done));
  on_tasks_ended_ = std::move(done);
  for (const auto& task : tasks_) task->stop(Stop::cancelled);
}

bool ServiceRuntime::log_enabled(LogSeverity level) const noexcept {
  return dependencies_.log.enabled(static_cast<LogLevel>(level));
}

void ServiceRuntime::log(LogSeverity level, std::string_view text, const LogField* fields,
                         std::size_t count) {
  dependencies_.log.write_line(static_cast<LogLevel>(level), logger_, text, fields, count);
}

Value ServiceRuntime::invalidate_results(const Value& results, bool everywhere) {
  std::vector<Invalidation> all;
  const auto read = [&](const Value& entry) {
    Result<Invalidation> invalidation = Invalidation::parse(entry);
    if (!invalidation) throw Error(std::move(invalidation.error()));
    all.push_back(*std::move(invalidation));
  };
  if (results.is_array())
    for (const Value& entry : results.as_array()) read(entry);
  else
    read(results);
  if (executor_.on_loop()) {
    Result<Value> concerned = invalidate_locally(dependencies_, all, results, everywhere);
    if (!concerned) throw Error(std::move(concerned.error()));
    return *std::move(concerned);
  }
  executor_.post(
      [&dependencies = dependencies_, all = std::move(all), results, everywhere, logger = logger_] {
        if (auto done = invalidate_locally(dependencies, all, results, everywhere); !done)
          dependencies.log.warn(
              logger, "the service asked to invalidate cached results, but they were not invalidated: {}",
              done.error().message());
      });
  return Value::array();
}

detail::Cell& ServiceRuntime::cell(std::string_view name, bool gauge) {
  if (gauge && name.starts_with(detail::timer_failures_gauge))
    return timer_failures_.cell(name.substr(detail::timer_failures_gauge.size()));
  return metrics_.cell(name, gauge);
}

std::string ServiceRuntime::data_dir() {
  Result<std::string> path = dependencies_.data_dir(service_);
  if (!path) throw Error(std::move(path.error()));
  return *std::move(path);
}

double ServiceRuntime::uptime_seconds() const noexcept { return seconds(executor_.clock().now() - started_); }

std::string ServiceRuntime::wall_time() const { return rfc3339(executor_.clock().wall()); }

}  // namespace p2p
