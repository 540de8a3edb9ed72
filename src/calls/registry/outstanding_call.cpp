#include "registry/outstanding_call.hpp"

#include <algorithm>
#include <new>

#include "base/memory/memory_budget.hpp"
#include "model/rights.hpp"
#include "registry/call_runner.hpp"
#include "registry/home_loop_call.hpp"

namespace p2p {
namespace {

/// A method's timeout applies to each of a broadcast's calls, not to all of them together.
constexpr std::int64_t longest_broadcast_ns = 3'600'000'000'000;

/// A rule allows a user's own call. The calls that a service makes for her have only her role, on every node.
CallerPtr without_rules(CallerPtr caller, const Rights& rights) {
  if (caller == nullptr || rights.rules_of(*caller).empty()) return caller;
  auto plain = std::make_shared<Caller>(*caller);
  plain->user_id = 0;
  return plain;
}

/// Converts a service's call to a request; moves the arguments out of the call.
CallRequest make_request(CallRecord& record) {
  detail::PendingCall& call = *record.pending;
  CallRequest request;
  request.path = {call.service, call.method};
  request.target = call.target;
  request.params = std::move(call.arguments);
  request.caller = without_rules(record.identity(), record.runner->rights());
  request.options.trace = {record.context.trace[0], record.context.trace[1]};
  request.options.span = record.span;
  request.options.trace_flags = record.trace_flags;
  request.options.trace_state = record.trace_state;
  request.options.depth = record.context.depth;
  for (const CallRecord* at = &record; at != nullptr; at = at->parent)
    request.options.is_retry |= at->is_retry;
  return request;
}

}  // namespace

// ---------------------------------------------------------------- to begin a call

Result<void> OutstandingCalls::check_limit(bool is_of_job) const {
  if (is_of_job ? job_count_ < max_job_calls : count_ < max_calls) return {};
  return fail(Errc::overloaded, "too many calls on this node are waiting for a result; retry in a second",
              Value{{"retry_after", 1}, {"sent", false}});
}

Result<void> OutstandingCalls::convert_arguments(detail::PendingCall& call) {
  try {
    if (call.typed != nullptr) call.typed->to_value(call.typed_arguments, call.arguments);
  } catch (Error& error) {
    return fail(std::move(error));
  } catch (const std::bad_alloc&) {
    return fail(out_of_memory());
  }
  call.as_values = true;
  return {};
}

Result<void> OutstandingCalls::prepare(detail::PendingCall& call) const {
  const Result<void> room = check_limit();
  return room ? convert_arguments(call) : room;
}

/// The deadline is watched here too, since the other loop or node may be busy or gone.
void OutstandingCalls::start(CallRecord& record, std::shared_ptr<OutstandingCall> call,
                             std::int64_t deadline_ns) {
  ++(call->is_of_job ? job_count_ : count_);
  record.outstanding = std::move(call);
  runner_.watch_deadline(record, deadline_ns);
  record.outstanding->send();
}

/// `limit_ns`: how long the method may take; `timeout_ns`: the caller's own limit, or 0.
std::int64_t OutstandingCalls::deadline_of(const Context& context, std::int64_t limit_ns,
                                           std::int64_t timeout_ns) const {
  if (timeout_ns > 0) limit_ns = std::min(limit_ns, timeout_ns);
  const std::int64_t now = runner_.executor().clock().coarse_now().time_since_epoch().count();
  return std::min(context.deadline_ns, now + limit_ns);
}

// To the home loop.

void OutstandingCalls::start_on_home_loop(CallRecord& record, const MethodEntry& method, Value arguments,
                                          std::int64_t deadline_ns) {
  HomeLoopCall::CallData data{method.generation->service(), method.name, std::move(arguments)};
  if (const detail::PendingCall* call = record.pending) {
    data.options = call->options;
    data.wants_items = call->wants_items;
  }
  start(record,
        std::make_shared<HomeLoopCall>(runner_, *runner_.home_, record, std::move(data), method.stats,
                                       deadline_ns),
        deadline_ns);
}

Result<void> OutstandingCalls::send_to_home_loop(CallRecord& record, const MethodEntry& method) {
  detail::PendingCall& call = *record.pending;
  if (auto ready = prepare(call); !ready) return ready;
  start_on_home_loop(record, method, std::move(call.arguments),
                     deadline_of(record.context, runner_.timeout_of(method), call.options.timeout_ns));
  return {};
}

void OutstandingCalls::run_cached(CallRecord& record, const MethodEntry& method) {
  const std::int64_t deadline =
      deadline_of(record.context, runner_.timeout_of(method), record.pending->options.timeout_ns);
  if (!runner_.is_home())
    return start_on_home_loop(record, method, std::move(record.pending->arguments), deadline);
  start(record, method.cache->get_or_run(runner_, record, make_request(record)), deadline);
}

void OutstandingCalls::run_cached(CallRecord& record, const MethodEntry& method, CallRequest request) {
  const std::int64_t deadline =
      deadline_of(record.context, runner_.timeout_of(method), request.options.timeout_ns);
  if (!runner_.is_home()) return start_on_home_loop(record, method, std::move(request.params), deadline);
  start(record, method.cache->get_or_run(runner_, record, std::move(request)), deadline);
}

// To another node.

bool OutstandingCalls::may_be_offered_remotely(const detail::PendingCall& call) const {
  if (router_ == nullptr) return false;
  const Result<bool> offered = router_->is_remote(call.target, {call.service, call.method}, false);
  return offered && *offered;
}

std::int64_t OutstandingCalls::remote_limit(const MethodPath& path) const {
  const std::int64_t known = router_->timeout_ns(path);
  return known != 0 ? known : runner_.default_timeout_ns_;
}

Result<void> OutstandingCalls::send_to_node(CallRecord& record) {
  detail::PendingCall& call = *record.pending;
  if (auto ready = prepare(call); !ready) return ready;
  RemoteCallRequest remote;
  remote.call = make_request(record);
  remote.call.options.idempotent = call.options.idempotent;
  remote.call.options.wants_items = call.wants_items;
  if (call.broadcast_options != nullptr) remote.broadcast_options = *call.broadcast_options;
  const std::int64_t timeout = call.options.timeout_ns;
  const std::int64_t limit = call.broadcast_options == nullptr ? remote_limit(remote.call.path)
                             : timeout > 0                     ? timeout
                                                               : longest_broadcast_ns;
  const std::int64_t deadline = remote.deadline_ns = deadline_of(record.context, limit, timeout);
  start(record, router_->make_call(runner_, record, std::move(remote)), deadline);
  return {};
}

void OutstandingCalls::send_to_node(CallRecord& record, CallRequest request) {
  RemoteCallRequest remote;
  const std::int64_t deadline = remote.deadline_ns =
      deadline_of(record.context, remote_limit(request.path), request.options.timeout_ns);
  remote.call = std::move(request);
  remote.call.caller = record.caller;
  remote.call.options.wants_items = record.receiver->wants_items;
  std::shared_ptr<OutstandingCall> call = router_->make_call(runner_, record, std::move(remote));
  call->is_of_job = record.caller != nullptr && !record.caller->job.empty();
  start(record, std::move(call), deadline);
}

// ---------------------------------------------------------------- results

void OutstandingCalls::abandon(CallRecord& record, Stop why) {
  runner_.wheel_.remove(record);
  record.outstanding->abandon(why);
  record.outstanding.reset();
}

void OutstandingCalls::finish(CallRecord& record, Value result, std::optional<Error> error) {
  CallReceiver* receiver = record.receiver;
  detail::PendingCall* call = record.pending;
  const std::int64_t age = record.outstanding->age_ns();
  if (receiver != nullptr) receiver->ran_on = record.outstanding->node_id();
  if (receiver != nullptr) receiver->age_ns = age;
  const bool reported_failure = !error && record.outstanding->reported_failure();
  if (record.parent != nullptr) record.parent->result_age_ns = age;
  record.outstanding.reset();
  if (receiver != nullptr) {
    runner_.release_record(record);
    receiver->reported_failure = reported_failure;
    return receiver->call_ended(error ? Result<Value>(fail(*std::move(error))) : std::move(result));
  }
  call->result = std::move(result);
  call->error = std::move(error);
  call->reported_failure = reported_failure;
  call->record = nullptr;
  if (call->context != nullptr) call->context->waiting = nullptr;
  runner_.release_record(record);
  runner_.resume(call->context, call->waiter);
}

/// If the reader is busy with something else, it finds the items later.
void OutstandingCalls::wake_reader(CallRecord& record) {
  if (record.receiver != nullptr) {
    record.receiver->ran_on = record.outstanding->node_id();
    return record.receiver->items_ready();
  }
  detail::PendingCall& call = *record.pending;
  if (const std::coroutine_handle<> reader = std::exchange(call.waiter, {}))
    runner_.resume(call.context, reader);
}

bool OutstandingCalls::take_item(CallRecord& record) {
  detail::PendingCall& call = *record.pending;
  if (record.outstanding->take_item(call.result, call.error)) return true;
  call.record = nullptr;
  record.outstanding.reset();
  runner_.release_record(record);
  return false;
}

bool OutstandingCalls::take_item(CallRecord& record, Value& item) {
  if (!record.outstanding->is_readable()) {
    record.outstanding->request_items();
    return false;
  }
  std::optional<Error> error;
  if (record.outstanding->take_item(item, error)) return true;
  CallReceiver& receiver = *record.receiver;
  record.outstanding.reset();
  runner_.release_record(record);
  receiver.call_ended(error ? Result<Value>(fail(*std::move(error))) : Value());
  return false;
}

}  // namespace p2p
