// How calls end before their methods do: deadlines, callers that disconnect, generations that are unloaded.
#include <algorithm>

#include "model/may_have_run.hpp"
#include "registry/call_runner.hpp"

namespace p2p {
namespace {

std::string path_of(const CallRecord& record) {
  return record.outstanding == nullptr ? record.method->path : record.outstanding->path();
}

}  // namespace

Error CallRunner::stop_error(Stop why) {
  return why == Stop::timeout ? Error(Errc::timeout, "the deadline of the call has passed")
                              : Error(Errc::cancelled, "the call was cancelled");
}

/// The reader of a stream may be waiting for something else meanwhile; that is left alone.
void CallRunner::stop_waiting(detail::PendingCall& call) noexcept {
  if (call.context != nullptr && call.context->waiting == &call) call.context->waiting = nullptr;
}

/// No caller waits any more: the record keeps its own references, and the method is asked to stop. A stream
/// that has ended is released with its remaining items.
void CallRunner::abandon(CallRecord& record, Stop why) {
  if (record.outstanding != nullptr) {
    outstanding_.abandon(record, why);
    return release_record(record);
  }
  if (record.is_queued) return end_queued(record, why == Stop::timeout ? Errc::timeout : Errc::cancelled);
  wheel_.remove(record);
  record.context.listener = nullptr;
  if (record.stream != nullptr) {
    record.stream->abandon();
    if (record.stream->has_ended()) {
      (void)take_result(record);
      return release_record(record);
    }
  }
  record.caller = record.identity();
  record.pending = nullptr;
  record.receiver = nullptr;
  record.parent = nullptr;
  detail::PromiseBase& promise = *record.frame.promise;
  promise.continuation = nullptr;
  promise.completion = &record;
  if (!record.is_check) stats_.count_abandoned(why == Stop::timeout ? Errc::timeout : Errc::cancelled);
  stop(record.context, why);
}

void CallRunner::stop(Context& context, Stop why) {
  if (context.stop != 0) return;
  __atomic_store_n(&context.stop, static_cast<std::uint8_t>(why), __ATOMIC_RELAXED);
  detail::Waiting* waiting = context.waiting;
  if (waiting == nullptr) return;
  if (!waiting->is_call) {
    waiting->stopped = why;
    waiting->interrupt(*waiting);
    return;
  }
  auto& call = static_cast<detail::PendingCall&>(*waiting);
  if (call.record == nullptr) return;
  auto& record = *static_cast<CallRecord*>(call.record);
  if (record.method == nullptr) {  // it waits for its service, another loop or another node
    if (record.outstanding != nullptr)
      outstanding_.abandon(record, why);
    else
      waiters_.cancel(std::exchange(record.waiter_id, 0));
    (void)fail_soon(record, why);
    return;
  }
  stop(record.context, why);
  // A cooperative method ends now, through the loop; the caller does not wait for others.
  executor_.post_at(executor_.clock().now(), [this, &record, why, serial = record.serial] {
    if (record.serial != serial || record.pending == nullptr) return;
    if (why == Stop::timeout)
      fail_early(record, Errc::timeout, "the deadline of the call has passed");
    else
      fail_early(record, Errc::cancelled, "the call was cancelled");
  });
}

void CallRunner::fail_early(CallRecord& record, Errc code, std::string message) {
  CallReceiver* receiver = record.receiver;
  detail::PendingCall* pending = record.pending;
  // A queued method has not begun.
  Error error = with_may_have_run(Error(code, std::move(message)), !record.is_queued);
  if (pending != nullptr) {
    pending->error.emplace(std::move(error));
    pending->record = nullptr;
    stop_waiting(*pending);
  }
  abandon(record, code == Errc::timeout ? Stop::timeout : Stop::cancelled);
  if (receiver != nullptr) {
    receiver->call_ended(fail(std::move(error)));
  } else if (pending != nullptr) {
    if (const std::coroutine_handle<> waiter = std::exchange(pending->waiter, {}))
      resume(pending->context,
             waiter);  // else it reads a stream and is busy with something else; it will see the error later
  }
}

void CallRunner::expire(CallRecord& record) {
  fail_early(record, Errc::timeout, path_of(record) + " did not return before its deadline");
}

void CallRunner::cancel(CallRecord& record, Errc why) {
  fail_early(record, why,
             why == Errc::timeout ? "the deadline of the call has passed" : "the caller disconnected");
}

void CallRunner::arm_timer() {
  timer_armed_ = true;
  const Instant now = executor_.clock().now();
  executor_.post_at(now + std::chrono::nanoseconds(DeadlineWheel::slot_ns), [this] {
    timer_armed_ = false;
    wheel_.advance(executor_.clock().now().time_since_epoch().count(),
                   [this](DeadlineWheel::Entry& entry) { expire(static_cast<CallRecord&>(entry)); });
    if (!wheel_.empty() && !timer_armed_) arm_timer();
  });
}

std::int64_t CallRunner::count_streams_of(const Generation& generation) const {
  return std::ranges::count_if(records_, [&](const auto& record) {
    return record->method != nullptr && record->method->generation == &generation && record->method->stream;
  });
}

bool CallRunner::has_live_calls_of(const Generation& generation) const {
  return std::ranges::any_of(records_, [&](const auto& record) {
    return record->method != nullptr && record->method->generation == &generation &&
           record->context.stop == 0;
  });
}

void CallRunner::add_live_calls_of(std::uint64_t number, std::vector<LiveCall>& calls) const {
  for (const auto& record : records_) {
    if (record->method == nullptr || record->method->generation->number() != number) continue;
    if (record->context.stop != 0 || record->is_check) continue;
    calls.push_back({.id = {record.get(), record->serial},
                     .method = record->method->name,
                     .deadline = Instant(std::chrono::nanoseconds(record->context.deadline_ns))});
  }
}

void CallRunner::cancel_calls_of(const Generation& generation) {
  std::vector<std::pair<CallRecord*, std::uint64_t>> waiting;  // queued at a limiter
  for (const auto& record : records_) {
    if (record->method == nullptr || record->method->generation != &generation) continue;
    if (record->is_queued)
      waiting.emplace_back(record.get(), record->serial);
    else
      stop(record->context, Stop::cancelled);
  }
  for (const auto& [record, serial] : waiting)  // completing one call may end others
    if (record->serial == serial && record->is_queued)
      fail_early(*record, Errc::cancelled,
                 path_of(*record) +
                     " was not run: its service was stopped or reloaded while the call waited in the "
                     "method's queue");
}

void CallRunner::fail_all() {
  fail_requests(Errc::draining, "the node is stopping", [](const Caller&) { return true; });
}

/// Not `unauthenticated`: a client would log in again and repeat a call that has run.
void CallRunner::end_revoked(RevocationRule rule) {
  revocations_.apply(std::move(rule));  // first, so that no broadcast begins its next calls
  fail_requests(Errc::cancelled, "the caller's access was revoked",
                [this](const Caller& caller) { return revocations_.is_revoked(caller); });
}

/// Ends calls that came from outside; those that services have made for them stop with them.
void CallRunner::fail_requests(Errc code, std::string_view why,
                               const std::function<bool(const Caller&)>& is_affected) {
  std::vector<std::pair<CallRecord*, std::uint64_t>> running;
  for (const auto& record : records_)
    if ((record->method != nullptr || record->outstanding != nullptr) && record->receiver != nullptr &&
        is_affected(*record->caller))
      running.emplace_back(record.get(), record->serial);
  for (const auto& [record, serial] : running)  // completing one call may end others
    if (record->serial == serial && record->receiver != nullptr)
      fail_early(*record, code, path_of(*record) + " was cancelled: " + std::string(why));
}

}  // namespace p2p
