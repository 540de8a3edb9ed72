// Calls of methods with cached results (ResultCache). A result in memory is returned at once. Otherwise the
// call is outstanding until Redis has returned the result, or the one run of the method that serves all
// identical calls has ended.
#include "registry/call_runner.hpp"

namespace p2p {

std::coroutine_handle<> CallRunner::invoke_cached(CallRecord& record, const MethodEntry& method) {
  detail::PendingCall& call = *record.pending;
  try {
    if (call.wants_items)
      throw Error(Errc::invalid_request,
                  method.path + " does not return a stream; call it without .stream(...)");
    if (auto converted = OutstandingCalls::convert_arguments(call); !converted)
      throw Error(std::move(converted.error()));
    call.arguments = method.params_by_name(std::move(call.arguments));
  } catch (Error& error) {
    count_refusal(record, method, error.code());
    return fail_pending(record, std::move(error));
  }
  const CallerPtr by = method.is_cached_per_caller() ? record.identity() : nullptr;
  if (auto cached = method.cache->find(call.arguments, by.get())) {
    stats_.count_cached(method.stats);
    if (record.parent != nullptr) record.parent->result_age_ns = cached->age_ns;
    return complete_pending(record, std::move(cached->value));
  }
  if (auto room = outstanding_.check_limit(); !room) return fail_pending(record, std::move(room.error()));
  outstanding_.run_cached(record, method);
  return std::noop_coroutine();
}

CallRecord* CallRunner::start_cached(const MethodEntry& method, CallRequest request, CallReceiver& receiver) {
  if (request.params.is_array()) {
    try {
      request.params = method.params_by_name(request.params);
    } catch (Error&) {  // the method itself reports what is wrong with them
      return start_uncached(method, std::move(request), receiver);
    }
  }
  if (!request.options.bypass_cache) {
    if (auto cached = method.cache->find(request.params, request.caller.get())) {
      stats_.count_cached(method.stats);
      receiver.age_ns = cached->age_ns;
      receiver.call_ended(std::move(cached->value));
      return nullptr;
    }
  }
  if (auto room = outstanding_.check_limit(); !room) {
    receiver.call_ended(fail(std::move(room.error())));
    return nullptr;
  }
  CallRecord& record = record_for(request, receiver);
  request.caller = record.caller;
  outstanding_.run_cached(record, method, std::move(request));
  return &record;
}

}  // namespace p2p
