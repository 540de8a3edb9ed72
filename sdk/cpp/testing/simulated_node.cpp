#include "simulated_node.hpp"

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <filesystem>

#include <fmt/chrono.h>
#include <p2p/detail/nearest.hpp>

#include "model/check_verdict.hpp"
#include "model/service_health.hpp"

namespace p2p::detail {
namespace {

constexpr Duration default_call_timeout = 30_s;
constexpr Duration time_after_cancel = 5_s;
constexpr std::size_t most_unread_items = 64;

/// Owns the coroutine of a stream; each co_await runs it to its next item.
struct StreamSteps {
  explicit StreamSteps(Frame started) : frame(started) {}
  StreamSteps(const StreamSteps&) = delete;
  StreamSteps& operator=(const StreamSteps&) = delete;
  ~StreamSteps() { frame.handle.destroy(); }

  [[nodiscard]] bool await_ready() const noexcept { return false; }
  std::coroutine_handle<> await_suspend(Task<>::handle_type reader) const noexcept {
    frame.promise->continuation = reader;
    frame.promise->context = reader.promise().context;
    return frame.handle;
  }
  /// Whether there is an item.
  [[nodiscard]] bool await_resume() const noexcept { return !frame.handle.done(); }

  Frame frame;
};

bool is_cancellation(const std::exception_ptr& thrown) {
  try {
    std::rethrow_exception(thrown);
  } catch (const Error& error) {
    return error.code() == Errc::cancelled;
  } catch (...) {
    return false;
  }
}

}  // namespace

std::string text_of_exception(const std::exception_ptr& error) {
  try {
    std::rethrow_exception(error);
  } catch (const std::exception& exception) {
    return exception.what();
  } catch (...) {
    return "an exception that is not a std::exception";
  }
}

void SimulatedCall::stop(Stop why) {
  if (has_ended || context.cancelled()) return;
  __atomic_store_n(&context.stop, static_cast<std::uint8_t>(why), __ATOMIC_RELAXED);
  if (Waiting* waiting = context.waiting) {
    waiting->stopped = why;
    waiting->interrupt(*waiting);
  }
}

SimulatedNode::SimulatedNode(HarnessOptions harness_options)
    : options(std::move(harness_options)), loop(options.job_wait) {}

SimulatedNode::~SimulatedNode() {
  coroutines_.clear();  // their destructors and the service's may still log
  service.reset();
  std::error_code ignored;
  if (!temporary_dir_.empty()) std::filesystem::remove_all(temporary_dir_, ignored);
}

SimulatedCall& SimulatedNode::add(SimulatedCall::Kind kind, std::string name, Duration limit) {
  SimulatedCall& call = coroutines_.emplace_back();
  call.kind = kind;
  call.name = std::move(name);
  call.began = {loop.now()};
  call.limit = limit;
  if (kind != SimulatedCall::Kind::task)
    call.deadline_timer = loop.post_after(limit.ns, [&call] { call.stop(Stop::timeout); });
  if (kind == SimulatedCall::Kind::call) {
    call.user = user;
    call.context.caller = {call.user, role, options.node_id};
    // Context::remaining reads the real clock.
    call.context.deadline_ns =
        std::chrono::nanoseconds(std::chrono::steady_clock::now().time_since_epoch()).count() + limit.ns;
    call.context.trace[1] = call.trace.span = coroutines_.size();
    call.context.owner = &call.trace;
    call.context.listener = this;
  } else {
    call.context.service = call.user = "service:" + service->service_name + '@' + options.node_id;
    call.context.caller = {call.user, Role::operator_, options.node_id};
  }
  return call;
}

void SimulatedNode::launch(SimulatedCall& call, Task<> body) {
  call.task = supervise(call, std::move(body));
  call.task.handle().promise().context = &call.context;
  loop.post([&call] { call.task.handle().resume(); });
}

Task<> SimulatedNode::supervise(SimulatedCall& call, Task<> body) {
  try {
    co_await body;
    throw_if_stopped(static_cast<Stop>(call.context.stop));
  } catch (...) {
    call.error = std::current_exception();
  }
  body.reset();
  loop.cancel(call.deadline_timer);
  call.has_ended = true;
  if (call.kind == SimulatedCall::Kind::call && call.name == health_check_method) judge_check(call);
  call.was_read = !call.error || (call.context.cancelled() && is_cancellation(call.error));
  if (call.kind == SimulatedCall::Kind::task && !std::exchange(call.was_read, true)) {
    const std::string text = "task " + call.name + " failed: " + text_of_exception(call.error);
    log(LogSeverity::error, text, nullptr, 0);
    add_failure(text);
  }
}

void SimulatedNode::judge_check(const SimulatedCall& call) {
  checks_.add(call.error != nullptr || verdict_of_check(call.result) == CheckVerdict::unhealthy);
  if (checks_.is_flapping()) warn(std::string(CheckHistory::flapping_text));
}

void SimulatedNode::warn(const std::string& text) {
  log(LogSeverity::warn, text, nullptr, 0);
  fmt::print(stderr, "warning: {}: {}\n", service->service_name, text);
}

const MethodInfo& SimulatedNode::prepare_call(std::string_view name, Value& arguments) const {
  const std::vector<MethodInfo>& methods = service->declared_methods();
  // The last one counts: a service may declare health_check again.
  const auto found = std::ranges::find(methods.rbegin(), methods.rend(), name, &MethodInfo::name);
  if (found == methods.rend()) {
    std::vector<std::string_view> names(methods.size());
    std::ranges::transform(methods, names.begin(), &MethodInfo::name);
    const std::string close = nearest(name, names);
    throw Error(Errc::method_not_found,
                "no method " + std::string(name) + (close.empty() ? "" : "; did you mean " + close + '?'));
  }
  if (arguments.is_null() || arguments.is_object()) return *found;
  if (!arguments.is_array() || arguments.size() > found->parameters.size())
    throw Error(Errc::invalid_params, fmt::format("parameters must be an object, or an array of at most {}",
                                                  found->parameters.size()));
  const Value unnamed = std::exchange(arguments, Value::object());
  for (std::size_t i = 0; i < unnamed.size(); ++i) arguments.set(found->parameters[i].name, unnamed[i]);
  return *found;
}

bool SimulatedNode::shares_results(const MethodInfo& method) const {
  const Value& settings = method_settings[method.name];
  const Value& ttl = settings["cache_ttl"];
  const bool is_cached = ttl.is_string() ? ttl.as_string().find_first_of("123456789") != std::string::npos
                                         : ttl.get(static_cast<double>(method.options.cache_ttl_ns)) > 0;
  return is_cached && !method.options.stream && settings["cache_scope"].get(method.cache_scope) != "caller" &&
         settings["role"].get(std::string(role_name(method.options.role))) != "admin";
}

SimulatedCall& SimulatedNode::begin_call(std::string_view method, Value arguments) {
  const MethodInfo& info = prepare_call(method, arguments);
  const MethodOptions& declared = info.options;
  SimulatedCall& call = add(SimulatedCall::Kind::call, std::string(method),
                            declared.timeout_ns > 0 ? Duration{declared.timeout_ns} : default_call_timeout);
  call.is_stream = declared.stream;
  call.context.is_shared = shares_results(info);
  launch(call, invoke(call, std::move(arguments)));
  return call;
}

Task<> SimulatedNode::invoke(SimulatedCall& call, Value arguments) {
  const MethodInfo& method = prepare_call(call.name, arguments);
  const SimulatedLimits::Slot slot = co_await limits.admit(*service, method);
  if (!call.is_stream) {
    call.result = co_await call_method(*service, method, std::move(arguments));
    co_return;
  }
  StreamSteps steps(method.code.start(*service, method, arguments));
  std::optional<Error> failure;
  while (co_await steps) {
    throw_if_stopped(static_cast<Stop>(call.context.stop));
    Value item;
    method.code.take(*steps.frame.promise, item, failure);
    if (failure) throw *std::move(failure);
    call.items.push_back(std::move(item));
    if (call.items.size() >= most_unread_items) co_await call.demand.emplace(*service);
  }
  method.code.finish(*steps.frame.promise, nullptr, failure);
  if (failure) throw *std::move(failure);
}

void SimulatedNode::run_step(std::string name, Task<> (BaseService::*step)(), Duration limit) {
  SimulatedCall& call = add(SimulatedCall::Kind::step, std::move(name), limit);
  launch(call, run_body([this, step] { return (*service.*step)(); }));
  wait_for(call);
  call.was_read = true;
  if (call.error) std::rethrow_exception(call.error);
}

void SimulatedNode::wait_for(SimulatedCall& call) {
  if (call.demand && call.items.empty()) call.demand->set();
  const auto is_ready = [&call] { return call.has_ended || !call.items.empty(); };
  if (!loop.run_until(is_ready, call.limit.ns + time_after_cancel.ns, &call.context))
    throw ServiceFailure(call.name + " kept running after its deadline");
}

void SimulatedNode::end_all(Duration limit) {
  phase = Phase::draining;
  for (SimulatedCall& call : coroutines_)
    if (call.kind == SimulatedCall::Kind::call && !call.is_stream && !call.has_ended)
      (void)loop.run_until([&call] { return call.has_ended; }, limit.ns, &call.context);
  phase = Phase::stopping;
  for (SimulatedCall& call : coroutines_) call.stop(Stop::cancelled);
  for (SimulatedCall& call : coroutines_) {
    if (!loop.run_until([&call] { return call.has_ended; }, limit.ns, &call.context))
      add_failure(call.name + " did not end when it was cancelled");
    else if (!call.was_read)
      add_failure(call.name + " failed, and its result was never read: " + text_of_exception(call.error));
  }
}

void SimulatedNode::add_failure(std::string text) {
  const std::lock_guard lock(mutex_);
  if (std::ranges::find(failures_, text) == failures_.end()) failures_.push_back(std::move(text));
}

void SimulatedNode::throw_failures() {
  const std::lock_guard lock(mutex_);
  std::string text;
  for (const std::string& failure : std::exchange(failures_, {}))
    text += (text.empty() ? "" : "\n") + failure;
  if (!text.empty()) throw ServiceFailure(text);
}

bool SimulatedNode::run_blocking(void (*work)(void*), void (*done)(void*), void* data) {
  // The loop copies `done` to the job's thread, but slots must be released on the loop.
  auto slots = std::make_shared<std::vector<SimulatedLimits::Slot>>(
      limits.slots_of(static_cast<BlockingJob*>(data)->waiting->context));
  loop.run_blocking([work, data] { work(data); },
                    [done, data, slots] {
                      slots->clear();
                      done(data);
                    });
  return true;
}

void SimulatedNode::post(void (*job)(void*), void* data) {
  loop.post([job, data] { job(data); });
}

void SimulatedNode::spawn(std::string_view name, Task<> task) {
  if (phase == Phase::stopping)
    throw Error(Errc::unavailable, "the background task was not started because the service is stopping");
  launch(add(SimulatedCall::Kind::task, std::string(name), {}), std::move(task));
}

/// A timer catches its own exception, raises its gauge of failures, and then logs the reason.
void SimulatedNode::log(LogSeverity level, std::string_view text, const LogField* fields, std::size_t count) {
  Value named = Value::object();
  for (std::size_t i = 0; i < count; ++i) named.set(fields[i].name, fields[i].value);
  std::unique_lock lock(mutex_);
  reports_.logs.push_back({level, std::string(text), std::move(named)});
  if (level != LogSeverity::error || timer_failures_ == nullptr ||
      __atomic_load_n(&timer_failures_->value, __ATOMIC_RELAXED) == 0)
    return;
  timer_failures_ = nullptr;
  lock.unlock();
  add_failure(std::string(text));
}

Cell& SimulatedNode::cell(std::string_view name, bool /*gauge*/) {
  const std::lock_guard lock(mutex_);
  Cell& found = reports_.metrics[std::string(name)];
  if (name.starts_with(timer_failures_gauge)) timer_failures_ = &found;
  return found;
}

std::string_view SimulatedNode::node_version() const noexcept { return P2P_TESTING_VERSION; }

std::string SimulatedNode::data_dir() {
  const std::lock_guard lock(mutex_);
  if (options.data_dir.empty()) {
    std::string path = std::filesystem::temp_directory_path() / "p2p-test-XXXXXX";
    if (::mkdtemp(path.data()) == nullptr)
      throw std::system_error(errno, std::generic_category(), "cannot create " + path);
    options.data_dir = temporary_dir_ = path;
  }
  std::filesystem::create_directories(options.data_dir);
  return options.data_dir;
}

std::string_view SimulatedNode::status() const noexcept {
  return phase < Phase::running ? "starting" : phase == Phase::running ? "running" : "stopping";
}

std::string SimulatedNode::wall_time() const {
  const auto time = started_.time_since_epoch() + std::chrono::nanoseconds(loop.now());
  const std::int64_t ms = std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
  return fmt::format("{:%FT%T}.{:03}Z", fmt::gmtime(std::time_t{ms / 1000}), ms % 1000);
}

Value SimulatedNode::invalidate_results(const Value& results, bool /*everywhere*/) {
  const std::lock_guard lock(mutex_);
  reports_.invalidations.push_back(results);
  return Value::array();
}

void SimulatedNode::progressed(double value, std::string_view text) {
  const std::lock_guard lock(mutex_);
  reports_.progress.emplace_back(value, text);
}

}  // namespace p2p::detail
