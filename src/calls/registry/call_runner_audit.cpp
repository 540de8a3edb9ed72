// Audit records of calls between services, and the wait of admin calls for the record of their start.
//
// A call that waits for its record is queued, like one at a ConcurrencyLimiter: its parameters are checked, it is pinned
// and counted, and its deadline and cancellation apply.
#include "model/admin_methods.hpp"
#include "model/may_have_run.hpp"
#include "registry/call_runner.hpp"

namespace p2p {

AuditedCall CallRunner::make_audited_call(const CallRecord& record, const MethodEntry& method) const {
  AuditedCall call;
  call.caller = record.identity();
  call.path = method.path;
  call.trace = {record.context.trace[0], record.context.trace[1]};
  return call;
}

bool CallRunner::wait_for_start_record(CallRecord& record) {
  AuditedCall* call =
      record.receiver == nullptr ? nullptr : std::exchange(record.receiver->to_record, nullptr);
  AuditedCall of_service;
  if (call == nullptr) {
    if (record.audited_params.is_null()) return false;
    of_service = make_audited_call(record, *record.method);
    of_service.params = record.audited_params;
    of_service.shows_params = true;
    call = &of_service;
  }
  record.is_queued = audit_->record_start(*call, [this, &record, serial = record.serial](bool written) {
    if (record.serial == serial && record.is_queued) run_recorded(record, written);
  });
  record.audit_id = call->id;
  return record.is_queued;
}

void CallRunner::run_recorded(CallRecord& record, bool written) {
  if (!written) return refuse_queued(record, audit_unavailable(*audit_));
  if (record.context.stop != 0)
    return refuse_queued(record, stop_error(static_cast<Stop>(record.context.stop)));
  ConcurrencyLimiter* const limiter = record.method->limiter.get();
  try {
    if (limiter != nullptr) limiter->check_capacity(record.method->path);  // others may have come meanwhile
  } catch (Error& error) {
    return refuse_queued(record, std::move(error));
  }
  record.is_queued = false;
  if (limiter == nullptr || limiter->try_acquire(record)) run_step(&record.context, record.frame.handle);
}

void CallRunner::refuse_queued(CallRecord& record, Error error) {
  CallReceiver* const receiver = record.receiver;
  detail::PendingCall* const pending = record.pending;
  end_queued(record, error.code());
  error = with_may_have_run(std::move(error), false);
  if (receiver != nullptr) return receiver->call_ended(fail(std::move(error)));
  pending->error.emplace(std::move(error));
  pending->record = nullptr;
  stop_waiting(*pending);
  if (const std::coroutine_handle<> waiter = std::exchange(pending->waiter, {}))
    resume(pending->context, waiter);
}

void CallRunner::audit_service_call(CallRecord& record, std::string_view outcome) {
  AuditedCall call = make_audited_call(record, *record.method);
  call.params = std::move(record.audited_params);
  call.shows_params = true;
  call.outcome = outcome;
  call.id = record.audit_id;
  record.audited_params = Value();
  audit_->record_call(std::move(call), nullptr);
}

std::coroutine_handle<> CallRunner::deny(CallRecord& record, const MethodEntry& method) {
  const Context::Identity& caller = record.context.caller;
  stats_.count_refused(method.stats, Errc::forbidden);
  if (audit_ != nullptr) audit_->record_denial(make_audited_call(record, method), "role");
  return fail_pending(
      record,
      Error(Errc::forbidden, method.path + " needs role " + std::string(role_name(method.role)) + ", " +
                                 std::string(caller.user) + " has " + std::string(role_name(caller.role)) +
                                 advice_after_refusal(caller.user, method.path)));
}

}  // namespace p2p
