// Calls of services that cannot go on at once: the service that they call is starting or has failed, or they were stopped.
#include <algorithm>

#include "registry/call_runner.hpp"

namespace p2p {
namespace {

/// Whether `context` belongs to a service of this name: "service:shop@web-1".
bool is_of_service(const Context& context, std::string_view name) {
  constexpr std::string_view kind = "service:";
  const std::string_view subject = context.service;
  return subject.starts_with(kind) && subject.substr(kind.size()).starts_with(name) &&
         subject.substr(kind.size() + name.size()).starts_with('@');
}

}  // namespace

/// A generation that is replaced ends only when its calls have ended. Their own nested calls must still run
/// there, or both would wait for each other. The pin of the outer call keeps the generation alive.
const MethodEntry* CallRunner::held_method(const CallRecord& record, const ServiceEntry& entry) {
  if (entry.own_generation != nullptr && is_of_service(record.context, entry.name))
    return entry.own_generation->find(record.pending->method);
  if (entry.held_generation == nullptr) return nullptr;
  for (const CallRecord* at = record.parent; at != nullptr; at = at->parent)
    if (at->method != nullptr && &at->method->generation->object() == &entry.held_generation->object())
      return entry.held_generation->find(record.pending->method);
  return nullptr;
}

bool CallRunner::is_balanced(const MethodEntry& method, std::string_view target, const Caller& caller) const {
  return method.generation->has_failed_recently(executor_.clock().coarse_now()) &&
         method.is_interchangeable() && remote_router() != nullptr && outstanding_.check_limit() &&
         remote_router()->can_balance(target, method, caller);
}

bool CallRunner::is_own_call(const CallRecord& record, std::string_view service) {
  for (const CallRecord* at = record.parent; at != nullptr; at = at->parent)
    if (at->method != nullptr && at->method->generation->service() == service) return true;
  return is_of_service(record.context, service);
}

/// The calls that a service makes to itself stay in its copy: its health check and its reload depend on that.
bool CallRunner::is_balanced(const CallRecord& record, const MethodEntry& method) const {
  if (!method.generation->has_failed_recently(executor_.clock().coarse_now())) return false;
  return covers(record.context.caller.role, method.role) &&
         !is_own_call(record, method.generation->service()) &&
         is_balanced(method, record.pending->target, *record.identity());
}

bool CallRunner::can_stream_elsewhere(const MethodEntry& method, std::string_view target,
                                      const Caller& caller) const {
  return method.stream && remote_router() != nullptr && remote_router()->can_balance(target, method, caller);
}

std::coroutine_handle<> CallRunner::hold(CallRecord& record, const ServiceEntry& entry,
                                         const MethodEntry& method, Instant until) {
  if (method.is_interchangeable() && !is_own_call(record, entry.name) &&
      can_stream_elsewhere(method, record.pending->target, *record.identity()))
    return send_to_node(record);
  return wait_for_service(record, entry, until);
}

bool CallRunner::waits_here(const ServiceEntry& entry, std::string_view target) const {
  return entry.held_generation != nullptr || remote_router() == nullptr ||
         !remote_router()->is_moving(target, entry.name);
}

std::chrono::nanoseconds CallRunner::startup_wait_for(const ServiceEntry& entry,
                                                      std::string_view method) const {
  const MethodEntry* known = entry.held_generation == nullptr ? nullptr : entry.held_generation->find(method);
  return known == nullptr ? std::chrono::nanoseconds(entry.startup_wait)
                          : std::chrono::nanoseconds(timeout_of(*known));
}

/// The wait applies once, however many steps the start of the service takes.
std::coroutine_handle<> CallRunner::wait_for_service(CallRecord& record, const ServiceEntry& entry,
                                                     Instant until) {
  const Instant now = executor_.clock().now();
  if (until == Instant{}) {
    const std::int64_t limit = record.pending->options.timeout_ns;
    if (limit > 0)
      record.context.deadline_ns =
          std::min(record.context.deadline_ns, now.time_since_epoch().count() + limit);
    until = std::min(now + startup_wait_for(entry, record.pending->method),
                     Instant(std::chrono::nanoseconds(record.context.deadline_ns)));
  }
  if (now < until)
    record.waiter_id = waiters_.wait(entry.name, until, [this, &record, until](bool) {
      record.waiter_id = 0;
      const Context* context = record.pending->context;
      resume(context, look_up(record, until));
    });
  if (record.waiter_id == 0) return fail_pending(record, not_running(entry));
  return std::noop_coroutine();
}

/// Posted, not returned directly: a call may be stopped in the middle of another operation, and a
/// method that keeps calling after it was stopped must not block the loop.
std::coroutine_handle<> CallRunner::fail_soon(CallRecord& record, Stop why) {
  record.waiter_id = waiters_.wait("", executor_.clock().now(), [this, &record, why](bool) {
    record.waiter_id = 0;
    const Context* context = record.pending->context;
    resume(context, fail_pending(record, stop_error(why)));
  });
  if (record.waiter_id == 0) return fail_pending(record, stop_error(why));
  return std::noop_coroutine();
}

}  // namespace p2p
