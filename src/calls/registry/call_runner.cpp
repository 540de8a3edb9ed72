// The steps of a call, whether a service or a receiver made it:
//
//   record   taken from a pool: identity, trace, depth, and who waits for the result
//   look up  the method runs here, or the call waits for its service to start, or it leaves the loop. Only for
//            calls of services: RPCMethods does it for requests
//   begin    refuses a call whose deadline has passed or that finds too many running, pins the generation,
//            counts the call and sets its deadline
//   run      the method's coroutine; it may have to queue first, for its audit record or a ConcurrencyLimiter
//   end      takes the result, counts, and returns the record to the pool
//
// Caller and callee resume each other directly: to post each step to the loop would cost more than the call.
//
// When the deadline passes or the caller disconnects, the caller gets its error at once. The record is abandoned: it
// keeps what the method may still use until the method ends, since a coroutine cannot be ended from outside.
// Records are reused, so a callback compares `serial` to see whether its call is still the one.
//
// Deadlines and cancellation are in call_runner_stop.cpp, streams in _streams.cpp, cached results in _cached.cpp,
// calls that wait for a service to start in _waiting.cpp, audit records in _audit.cpp.
#include "registry/call_runner.hpp"

#include <algorithm>
#include <limits>
#include <new>

#include "base/json/json.hpp"
#include "base/memory/memory_budget.hpp"
#include "base/secrets/known_secrets.hpp"
#include "model/may_have_run.hpp"
#include "model/service_health.hpp"
#include "registry/node_call.hpp"

namespace p2p {
namespace {

// The steps of a call between services are separate functions, inlined into one: calling them one by one cost
// a tenth of the instructions.
#define P2P_HOT [[gnu::always_inline]] inline

std::int64_t ns_of(Instant instant) { return instant.time_since_epoch().count(); }

/// Call in a catch block: the error of a call that could not begin. Passes on what is no such error.
Error beginning_error() {
  try {
    throw;
  } catch (Error& error) {
    return std::move(error);
  } catch (const std::bad_alloc&) {
    return out_of_memory();
  }
}

}  // namespace

CallRunner::CallRunner(MethodRegistry& registry, Executor& executor, CallStats& stats, CallAudit* audit,
                       std::string node_id, unsigned slot)
    : view_(registry),
      executor_(executor),
      stats_(stats),
      audit_(audit),
      node_id_(std::move(node_id)),
      slot_(slot),
      waiters_(executor) {
  registry.on_change([this](std::string_view service) {
    executor_.post([this, name = std::string(service)] {
      (void)view_.get();  // an idle loop releases the old snapshot too
      waiters_.on_service_changed(name);
    });
  });
}

/// Methods that have not ended by now never will. All records still exist at this point: destroying a frame
/// drops the calls it awaits.
CallRunner::~CallRunner() {
  for (const auto& record : records_)
    if (record->frame.handle) std::exchange(record->frame, {}).handle.destroy();
}

CallRecord& CallRunner::make_record() {
  records_.push_back(std::make_unique<CallRecord>());
  free_.reserve(records_.capacity());
  CallRecord& record = *records_.back();
  record.runner = this;
  record.done = &CallRunner::on_method_ended;
  return record;
}

P2P_HOT CallRecord& CallRunner::acquire_record() {
  if (free_.empty()) [[unlikely]]
    return make_record();
  CallRecord* record = free_.back();
  free_.pop_back();
  return *record;
}

void CallRunner::release_record(CallRecord& record) {
  wheel_.remove(record);
  if (record.frame.handle) std::exchange(record.frame.handle, {}).destroy();
  if (record.stream != nullptr) record.stream.reset();
  if (record.method != nullptr) {
    if (record.method->limiter != nullptr) release_limiter(record);
    record.method->generation->pins().drop(slot_);
  }
  record.method = nullptr;
  record.pending = nullptr;
  record.receiver = nullptr;
  record.parent = nullptr;
  record.clear_trace();
  record.is_retry = false;
  if (record.caller != nullptr) record.caller.reset();
  if (!record.audited_params.is_null()) record.audited_params = Value();
  ++record.serial;
  free_.push_back(&record);
}

/// From here on the call is pinned, counted and timed and has a deadline; its coroutine is not created yet.
///
/// A nested call with the same deadline as its parent needs no entry in the wheel, since stopping the parent
/// stops it too. A stream has one of its own: it runs on while its reader does other work.
P2P_HOT void CallRunner::begin(CallRecord& record, const MethodEntry& method, std::int64_t timeout_ns) {
  Context& context = record.context;
  const std::int64_t now = ns_of(executor_.clock().coarse_now());
  if (context.deadline_ns <= now)
    throw Error(
        Errc::timeout,
        std::string(method.path) +
            " was not started, because the deadline of the call has passed; try again with a longer timeout");
  if (method.limiter != nullptr) method.limiter->check_capacity(method.path);
  record.method = &method;
  method.generation->pins().add(slot_);
  record.started_ns = stats_.begin(method.stats) ? ns_of(executor_.clock().now()) : 0;
  std::int64_t limit = timeout_of(method);
  if (timeout_ns > 0) limit = std::min(limit, timeout_ns);
  const bool shorter = now + limit < context.deadline_ns;
  if (shorter) context.deadline_ns = now + limit;
  if (!shorter && record.parent != nullptr && !method.stream) return;
  watch_deadline(record, context.deadline_ns);
}

P2P_HOT void CallRunner::set_frame(CallRecord& record, detail::Frame frame, bool wants_items) {
  record.frame = frame;
  frame.promise->context = &record.context;
  if (record.method->stream) [[unlikely]]
    set_stream(record, wants_items);
}

/// A stream keeps its caller itself, since it may outlive the call that began it.
void CallRunner::set_stream(CallRecord& record, bool wants_items) {
  record.caller = record.identity();
  record.parent = nullptr;
  record.stream = std::make_unique<CallStream>(*this, record, !wants_items);
  record.stream->wait_for_item();
  static_cast<detail::StreamPromiseBase*>(record.frame.promise)->peer = record.stream.get();
}

/// Counts a call that did not run, which may have been counted as begun.
void CallRunner::count_refusal(const CallRecord& record, const MethodEntry& method, Errc code) {
  if (record.method == nullptr)
    stats_.count_refused(method.stats, code);
  else
    stats_.end_failed(method.stats, code);
}

Result<void> CallRunner::check_params(const MethodEntry& method, Value params) {
  try {
    if (!params.is_object()) params = method.params_by_name(std::move(params));
    method.code.check(*method.info, params);
    return {};
  } catch (...) {
    return fail(beginning_error());
  }
}

/// Moves the caller out of `request`.
CallRecord& CallRunner::record_for(CallRequest& request, CallReceiver& receiver) {
  CallRecord& record = acquire_record();
  record.receiver = &receiver;
  record.caller = std::move(request.caller);
  record.context = Context();
  const std::string& entered = record.caller->entry_node;
  record.context.caller = {record.caller->subject, record.caller->role, entered.empty() ? node_id_ : entered};
  record.context.trace[0] = request.options.trace[0];
  record.context.trace[1] = request.options.trace[1];
  record.span = request.options.span;
  record.trace_flags = request.options.trace_flags;
  record.trace_state = request.options.trace_state;
  record.is_retry = request.options.is_retry;
  record.context.depth = request.options.depth;
  record.context.owner = &record;
  record.context.listener = receiver.listener;
  record.context.deadline_ns = std::numeric_limits<std::int64_t>::max();
  return record;
}

CallRecord* CallRunner::start(const MethodEntry& method, CallRequest request, CallReceiver& receiver) {
  receiver.age_ns = -1;
  if (method.cache != nullptr) return start_cached(method, std::move(request), receiver);
  return start_uncached(method, std::move(request), receiver);
}

CallRecord* CallRunner::start_uncached(const MethodEntry& method, CallRequest request,
                                       CallReceiver& receiver) {
  CallRecord& record = record_for(request, receiver);
  record.context.is_shared = method.shares_results();
  const bool audits = method.role == Role::admin && audit_ != nullptr;
  try {
    // The one run that serves several callers of a cached method is recorded like the call of a service.
    if (audits && method.cache != nullptr && receiver.to_record == nullptr)
      record.audited_params = mask_secrets(request.params, method);
    if (request.options.depth > max_depth)
      throw Error(
          Errc::invalid_request,
          "more than 32 nested calls; check whether services call each other in a loop: " + method.path);
    if (!request.params.is_object()) request.params = method.params_by_name(std::move(request.params));
    begin(record, method, request.options.timeout_ns);
    set_frame(record, method.code.start(method.generation->object(), *method.info, request.params),
              receiver.wants_items);
  } catch (...) {
    Error error = beginning_error();
    count_refusal(record, method, error.code());
    release_record(record);
    receiver.call_ended(fail(with_may_have_run(std::move(error), false)));
    return nullptr;
  }
  record.frame.promise->completion = &record;
  if (audits && wait_for_start_record(record)) return &record;
  if (method.limiter != nullptr && !method.limiter->try_acquire(record)) return &record;
  const std::uint64_t serial = record.serial;
  run_step(&record.context, record.frame.handle);
  return record.serial == serial ? &record
                                 : nullptr;  // else it has ended inside, and may serve another call already
}

CallRecord* CallRunner::start_check(const MethodEntry& method, CallRequest request, CallReceiver& receiver) {
  CallRecord& record = record_for(request, receiver);
  record.method = &method;
  method.generation->pins().add(slot_);
  record.context.deadline_ns = ns_of(executor_.clock().coarse_now()) + request.options.timeout_ns;
  try {
    watch_deadline(record, record.context.deadline_ns);
    set_frame(record, method.code.start(method.generation->object(), *method.info, request.params), false);
  } catch (...) {
    Error error = beginning_error();
    release_record(record);
    receiver.call_ended(fail(std::move(error)));
    return nullptr;
  }
  record.is_check = true;
  record.frame.promise->completion = &record;
  const std::uint64_t serial = record.serial;
  run_step(&record.context, record.frame.handle);
  return record.serial == serial ? &record : nullptr;
}

CallRecord* CallRunner::start_remote(CallRequest request, CallReceiver& receiver) {
  const bool is_of_job = request.caller != nullptr && !request.caller->job.empty();
  if (auto room = outstanding_.check_limit(is_of_job); !room) {
    receiver.call_ended(fail(std::move(room.error())));
    return nullptr;
  }
  CallRecord& record = record_for(request, receiver);
  outstanding_.send_to_node(record, std::move(request));
  return &record;
}

LogTrace CallRunner::trace_of(const Context& context) {
  const auto* record = static_cast<const CallRecord*>(context.owner);
  return {{context.trace[0], context.trace[1]}, record == nullptr ? 0 : record->span};
}

void CallRunner::run_step(const Context* context, std::coroutine_handle<> step) {
  const auto* record = static_cast<const CallRecord*>(context->owner);
  // the path stays valid: no generation is unloaded within a turn of the loop
  if (record != nullptr && record->method != nullptr)
    return run_step(context, record->method->path, {record->method->stats, nullptr}, step);
  const TaskName* task = task_names_.find(*context);
  run_step(context, task != nullptr ? std::string_view(*task) : context->service, {nullptr, task}, step);
}

void CallRunner::run_step(const Context* context, std::string_view method_path, RunningWork::Step work,
                          std::coroutine_handle<> step) {
  const LogScope scope(trace_of(*context));
  const Instant before = executor_.clock().coarse_now();
  const RunningWork::Step interrupted =
      work_.begin(work, work.method != nullptr ? context->caller.user : std::string_view());
  step.resume();
  work_.end(interrupted);
  const auto duration = executor_.clock().coarse_now() - before;
  if (duration > slow_step && slow_step_handler_)
    slow_step_handler_(method_path, std::chrono::duration_cast<std::chrono::milliseconds>(duration));
}

void CallRunner::resume(const Context* context, std::coroutine_handle<> step) {
  if (context != nullptr) return run_step(context, step);
  step.resume();
}

void CallRunner::on_method_ended(detail::Completion* completion) noexcept {
  auto& record = *static_cast<CallRecord*>(completion);
  const bool awaited = record.pending != nullptr || record.receiver != nullptr;
  if (awaited && record.stream != nullptr && record.stream->on_method_ended()) return;
  record.runner->end(record);
}

/// The method has ended; its result goes to the receiver, if there still is one.
void CallRunner::end(CallRecord& record) {
  CallReceiver* receiver = record.receiver;
  Result<Value> result = take_result(record);
  release_record(record);
  if (receiver != nullptr) receiver->call_ended(std::move(result));
}

/// What a method's error says about having run may be about a call that the method has made.
Error CallRunner::error_of(CallRecord& record, Error error) {
  if (error.code() == Errc::cancelled && record.method->generation->is_cut_off())
    error = Error(Errc::cancelled, record.method->path + " was cancelled: its service is stopping",
                  error.detail());
  // Nodes act on the details of their own errors.
  if (std::exchange(record.is_node_error, false))
    return {error.code(), masked_text(error.message()), error.detail()};
  if (const std::string_view path = record.method->path; has_known_secrets())
    error = masked_error(std::move(error), path.substr(0, path.find('/')));
  return as_error_of_method(std::move(error));
}

Result<Value> CallRunner::take_result(CallRecord& record) {
  Value result;
  std::optional<Error> failure;
  const bool awaited = record.pending != nullptr || record.receiver != nullptr;
  if (record.stream != nullptr)
    record.stream->finish(result, failure);
  else
    record.method->code.finish(*record.frame.promise, awaited ? &result : nullptr, failure);
  const bool reported_failure = !failure && record.method->reports_failure(result);
  if (record.receiver != nullptr) record.receiver->reported_failure = reported_failure;
  count(record, failure, reported_failure);
  if (failure) return fail(error_of(record, *std::move(failure)));
  return result;
}

void CallRunner::count(CallRecord& record, const std::optional<Error>& failure, bool reported_failure) {
  if (std::exchange(record.is_check, false)) return;
  if (failure && counts_against_copy(failure->code()))
    record.method->generation->note_failure(executor_.clock().coarse_now());
  const CallStats::MethodId id = record.method->stats;
  if (record.started_ns != 0) stats_.add_duration(id, ns_of(executor_.clock().now()) - record.started_ns);
  if (failure)
    stats_.end_failed(id, failure->code());
  else if (reported_failure)
    stats_.end_failed(id, Errc::method_failed);
  else
    stats_.end_ok(id);
  if (!record.audited_params.is_null())
    audit_service_call(record, failure            ? errc_name(failure->code())
                               : reported_failure ? failed_outcome
                                                  : "ok");
}

// ---------------------------------------------------------------- calls of services

P2P_HOT void CallRunner::inherit(CallRecord& record, Context* parent, const CallerPtr& self,
                                 bool as_service) {
  Context& context = record.context;
  context = Context();
  context.deadline_ns = std::numeric_limits<std::int64_t>::max();
  if (parent != nullptr) {
    context.deadline_ns = parent->deadline_ns;
    context.trace[0] = parent->trace[0];
    context.trace[1] = parent->trace[1];
    context.depth = static_cast<std::uint8_t>(parent->depth + 1);
    context.caller = parent->caller;
    context.service = parent->service;
    if (const auto* const outer = static_cast<const CallRecord*>(parent->owner))
      record.continue_trace(*outer);
  }
  if (as_service || context.caller.role == Role::none) {
    context.caller = {self->subject, self->role, node_id_};
    context.service = self->subject;
  }
  if (record.parent == nullptr || context.service == self->subject)
    record.caller = self;  // whose text the views point into
}

P2P_HOT CallRecord& CallRunner::record_for_service(detail::PendingCall& call, Context* parent,
                                                   std::coroutine_handle<> waiter, const CallerPtr& self) {
  CallRecord& record = acquire_record();
  record.pending = &call;
  call.record = &record;
  call.waiter = waiter;
  call.context = parent;
  record.parent = nullptr;
  if (parent != nullptr) {
    record.parent = static_cast<CallRecord*>(parent->owner);
    parent->waiting = &call;
  }
  inherit(record, parent, self, call.options.as_service);
  record.context.owner = &record;
  return record;
}

/// The coroutine to run instead of the call; null when the call may proceed.
P2P_HOT std::coroutine_handle<> CallRunner::refuse_early(CallRecord& record, const Context* parent) {
  const detail::PendingCall& call = *record.pending;
  if (parent != nullptr && parent->stop != 0) return fail_soon(record, static_cast<Stop>(parent->stop));
  if (record.context.depth > max_depth)
    return fail_pending(
        record, Error(Errc::invalid_request,
                      "more than 32 nested calls; check whether services call each other in a loop: " +
                          std::string(call.service) + '/' + std::string(call.method)));
  return nullptr;
}

std::coroutine_handle<> CallRunner::start(detail::PendingCall& call, Context* parent,
                                          std::coroutine_handle<> waiter, const CallerPtr& self) {
  CallRecord& record = record_for_service(call, parent, waiter, self);
  if (const std::coroutine_handle<> refused = refuse_early(record, parent)) [[unlikely]]
    return refused;
  if (const MethodEntry* known = resolved_method(call.resolved)) return invoke(record, *known);
  if (is_node_call(call) && remote_router() != nullptr) [[unlikely]] {
    record.context.caller = {self->subject, self->role, node_id_};
    record.context.service = self->subject;
    record.caller = self;
    return send_to_node(record);
  }
  return look_up(record, {});
}

std::coroutine_handle<> CallRunner::start_remote(detail::PendingCall& call, Context* parent,
                                                 std::coroutine_handle<> waiter, const CallerPtr& self) {
  CallRecord& record = record_for_service(call, parent, waiter, self);
  if (const std::coroutine_handle<> refused = refuse_early(record, parent)) return refused;
  return send_to_node(record);
}

/// The method that `known` was resolved to, if the registry has not changed since. Several loops may read
/// while one writes: a reader that meets a writer looks the method up itself.
P2P_HOT const MethodEntry* CallRunner::resolved_method(const detail::Resolved* known) {
  if (known == nullptr) return nullptr;
  const std::uint32_t sequence = __atomic_load_n(&known->sequence, __ATOMIC_ACQUIRE);
  const std::uint64_t version = __atomic_load_n(&known->version, __ATOMIC_ACQUIRE);
  const void* entry = __atomic_load_n(&known->entry, __ATOMIC_ACQUIRE);
  if ((sequence & 1) != 0 || sequence != __atomic_load_n(&known->sequence, __ATOMIC_RELAXED)) return nullptr;
  // The snapshot of this loop keeps an entry of this version alive.
  return version == view_.get().version ? static_cast<const MethodEntry*>(entry) : nullptr;
}

void CallRunner::store_resolved(detail::Resolved* known, const MethodEntry& method) {
  if (known == nullptr) return;
  std::uint32_t sequence = __atomic_load_n(&known->sequence, __ATOMIC_RELAXED);
  if ((sequence & 1) != 0 || !__atomic_compare_exchange_n(&known->sequence, &sequence, sequence + 1, false,
                                                          __ATOMIC_ACQUIRE, __ATOMIC_RELAXED))
    return;
  __atomic_store_n(&known->version, view_.get().version, __ATOMIC_RELEASE);
  __atomic_store_n(&known->entry, &method, __ATOMIC_RELEASE);
  __atomic_store_n(&known->sequence, sequence + 2, __ATOMIC_RELEASE);
}

bool CallRunner::has_method(const MethodPath& path) {
  const ServiceEntry* entry = view_.get().find(path.service);
  if (entry == nullptr) return false;
  if (entry->generation == nullptr) return entry->holds_calls();
  return entry->generation->find(path.method) != nullptr;
}

bool CallRunner::is_resolved(const detail::Resolved* known) { return resolved_method(known) != nullptr; }

/// `wait_until`: zero, or the end of the wait when the call has been waiting for its service.
std::coroutine_handle<> CallRunner::look_up(CallRecord& record, Instant wait_until) {
  detail::PendingCall& call = *record.pending;
  const RegistrySnapshot& snapshot = view_.get();
  const ServiceEntry* entry = snapshot.find(call.service);
  const auto fail_missing = [&](Error missing) {
    if (const RemoteRouter* router = remote_router(); router != nullptr)
      missing = router->correct_missing_name(std::move(missing), {call.service, call.method});
    return fail_pending(record, std::move(missing));
  };
  if (entry == nullptr) [[unlikely]] {
    if (outstanding_.may_be_offered_remotely(call)) return send_to_node(record);
    return fail_missing(no_such_service(snapshot, call.service));
  }
  if (entry->generation == nullptr) [[unlikely]] {
    if (const MethodEntry* held = held_method(record, *entry)) return invoke(record, *held);
    // The router knows the timeouts of public methods only, and cannot deliver a call of another one.
    const auto is_private = [&] { return remote_router()->timeout_ns({call.service, call.method}) == 0; };
    if (entry->holds_calls() && (waits_here(*entry, call.target) || is_private()))
      return wait_for_service(record, *entry, wait_until);
    if (outstanding_.may_be_offered_remotely(call)) return send_to_node(record);
    return fail_missing(not_running(*entry));
  }
  const MethodEntry* method = entry->generation->find(call.method);
  if (method == nullptr) [[unlikely]] {
    if (outstanding_.may_be_offered_remotely(call)) return send_to_node(record);
    return fail_pending(record, no_such_method(*entry->generation, call.method, false));
  }
  if (!entry->holds(*method)) [[likely]]
    store_resolved(call.resolved, *method);
  else if (held_method(record, *entry) == nullptr)
    return hold(record, *entry, *method, wait_until);
  return invoke(record, *method);
}

P2P_HOT std::coroutine_handle<> CallRunner::invoke(CallRecord& record, const MethodEntry& method) {
  detail::PendingCall& call = *record.pending;
  if (method.generation->has_ever_failed() && is_balanced(record, method)) [[unlikely]]
    return send_to_node(record);
  if (home_ != nullptr && !may_run(method)) [[unlikely]]
    return send_to_home_loop(record, method);
  if (!covers(record.context.caller.role, method.role)) [[unlikely]]
    return deny(record, method);
  if (method.cache != nullptr) [[unlikely]]
    return invoke_cached(record, method);
  const bool audits = audit_ != nullptr && method.role == Role::admin;
  try {
    call.as_values = call.typed == nullptr || audits || call.typed->fingerprint != method.code.fingerprint;
    if (call.typed != nullptr ? call.as_values : audits || call.arguments.kind() != Value::Kind::null)
      prepare_values(record, method, audits);
    if (call.wants_items && !method.stream) [[unlikely]]
      throw Error(Errc::invalid_request,
                  method.path + " does not return a stream; call it without .stream(...)");
    begin(record, method, call.options.timeout_ns);
    set_frame(record, start_method(call, method), call.wants_items);
  } catch (...) {
    Error error = beginning_error();
    count_refusal(record, method, error.code());
    if (record.method != nullptr && !record.audited_params.is_null())
      audit_service_call(record, errc_name(error.code()));
    return fail_pending(record, with_may_have_run(std::move(error), false));
  }
  if (call.wants_items)
    record.frame.promise->completion = &record;
  else
    record.frame.promise->continuation = call.waiter;
  if (audits && wait_for_start_record(record)) [[unlikely]]
    return std::noop_coroutine();
  if (method.limiter != nullptr && !method.limiter->try_acquire(record)) return std::noop_coroutine();
  return record.frame.handle;
}

std::coroutine_handle<> CallRunner::send_to_home_loop(CallRecord& record, const MethodEntry& method) {
  if (auto sent = outstanding_.send_to_home_loop(record, method); !sent)
    return fail_pending(record, std::move(sent.error()));
  return std::noop_coroutine();
}

std::coroutine_handle<> CallRunner::send_to_node(CallRecord& record) {
  if (auto sent = outstanding_.send_to_node(record); !sent)
    return fail_pending(record, std::move(sent.error()));
  return std::noop_coroutine();
}

/// Converts the arguments to an object or null.
void CallRunner::prepare_values(CallRecord& record, const MethodEntry& method, bool audits) {
  detail::PendingCall& call = *record.pending;
  if (audits && !audit_->writable()) throw audit_unavailable(*audit_);
  if (call.typed != nullptr) call.typed->to_value(call.typed_arguments, call.arguments);
  if (!json::kept_text(call.arguments).empty()) {  // a service passes on a document as all of the arguments
    Result<Value> arguments = json::with_top_built(std::move(call.arguments));
    if (!arguments) throw std::move(arguments.error());
    call.arguments = *std::move(arguments);
  }
  if (audits) {
    record.audited_params = mask_secrets(call.arguments, method);
    record.audit_id = 0;
  }
  if (!call.arguments.is_object() && !call.arguments.is_null())
    call.arguments = method.params_by_name(std::move(call.arguments));
}

P2P_HOT detail::Frame CallRunner::start_method(detail::PendingCall& call, const MethodEntry& method) {
  BaseService& object = method.generation->object();
  if (call.as_values) return method.code.start(object, *method.info, call.arguments);
  return method.code.start_typed(object, call.typed_arguments);
}

std::coroutine_handle<> CallRunner::fail_pending(CallRecord& record, Error error) {
  record.pending->error.emplace(std::move(error));
  return complete_pending(record, {});
}

/// Completes a call whose method did not run on this loop.
std::coroutine_handle<> CallRunner::complete_pending(CallRecord& record, Value result) {
  detail::PendingCall& call = *record.pending;
  call.result = std::move(result);
  call.record = nullptr;
  if (call.context != nullptr) call.context->waiting = nullptr;
  release_record(record);
  return call.waiter;
}

/// Runs on the loop of the record, which is also the waiter's.
void CallRunner::finish(detail::PendingCall& call) {
  if (call.record == nullptr) return;  // already completed, or abandoned
  auto& record = *static_cast<CallRecord*>(call.record);
  CallRunner& self = *record.runner;
  call.record = nullptr;
  if (call.context != nullptr) call.context->waiting = nullptr;
  if (record.stream != nullptr) {
    if (Result<Value> result = self.take_result(record); result)
      call.result = *std::move(result);
    else
      call.error.emplace(std::move(result.error()));
    return self.release_record(record);
  }
  const MethodCode& code = record.method->code;
  bool reported_failure = false;
  if (call.as_values) {
    code.finish(*record.frame.promise, &call.result, call.error);
    if (record.method->can_report_failure) [[unlikely]]
      call.reported_failure = reported_failure = !call.error && record.method->reports_failure(call.result);
  } else {
    code.finish_typed(*record.frame.promise, call.typed_result, call.error);
  }
  if (!call.error && !reported_failure && record.started_ns == 0 &&
      record.audited_params.is_null())  // the common case, kept short
    self.stats_.end_ok(record.method->stats);
  else
    self.count(record, call.error, reported_failure);
  if (call.error) [[unlikely]]
    call.error = error_of(record, *std::move(call.error));
  self.release_record(record);
}

void CallRunner::drop(detail::PendingCall& call) noexcept {
  auto& record = *static_cast<CallRecord*>(call.record);
  call.record = nullptr;
  stop_waiting(call);
  CallRunner& self = *record.runner;
  if (record.method != nullptr) return self.abandon(record, Stop::cancelled);
  if (record.outstanding != nullptr)
    self.outstanding_.abandon(record, Stop::cancelled);
  else
    self.waiters_.cancel(std::exchange(record.waiter_id, 0));
  self.release_record(record);
}

}  // namespace p2p
