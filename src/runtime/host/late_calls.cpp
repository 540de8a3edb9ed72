#include "host/late_calls.hpp"

#include <utility>

#include <fmt/format.h>

#include "host/call_cap.hpp"
#include "model/problems/problem.hpp"
#include "model/value_text.hpp"

namespace p2p {

LateCalls::LateCalls(Service service, const Revocations& revocations, CallAudit* audit, Log& log)
    : service_(std::move(service)), revocations_(revocations), audit_(audit), log_(log) {}

void LateCalls::note_discarded_result(std::int64_t request) {
  discarded_results_.insert(request);
  if (discarded_results_.size() > max_discarded_results) discarded_results_.erase(discarded_results_.begin());
}

Result<LateCall> LateCalls::admit(const Value& after) {
  const std::string method = plain_text(after["method"]);
  if (after["id"].kind() != Value::Kind::integer || after["ticket"].kind() != Value::Kind::integer ||
      !service_.methods.contains(method))
    return fail(Errc::invalid_params, "after: expected the id, ticket and method of an earlier invoke");
  if (after["bound"] == Value(true) && discarded_results_.contains(after["id"].as_int()))
    return fail(Errc::cancelled,
                "the call was not run, because " + method + " had timed out or been cancelled");
  const CallerPtr caller = callers_.find(after["ticket"].as_int());
  const TraceParent trace = read_traceparent(plain_text(after["trace"])).value_or(TraceParent());
  if (is_promoted(after)) return LateCall{.promotion = promote(caller, method, trace.trace), .trace = trace};
  if (caller == nullptr)
    return fail(
        Errc::cancelled,
        fmt::format("the call was not run: {} has ended, and the node remembers only its service's last {} "
                    "callers; await calls before the method returns, or use spawn or as_service",
                    method, RecentCallers::capacity));
  if (caller->role == Role::none || revocations_.is_revoked(*caller))
    return fail(Errc::cancelled, "the call was not run: the caller's access was revoked");
  return LateCall{.caller = limited(*caller), .trace = trace};
}

/// The process alone cannot tell whether its method has succeeded:
///
/// 1. A viewer's method starts further work, and then blocks its event loop.
/// 2. The deadline passes. The node fails the call, and sends `$/cancel`.
/// 3. The method returns before the process has read that message, so the process reports a successful return.
bool LateCalls::is_promoted(const Value& after) const {
  return service_.promotes && after["returned"] == Value(true) &&
         !discarded_results_.contains(after["id"].as_int());
}

std::shared_ptr<const Promotion> LateCalls::promote(const CallerPtr& caller, const std::string& method,
                                                    TraceId trace) const {
  auto original = std::make_shared<Caller>();
  if (caller == nullptr) {
    original->subject = "(forgotten)";
    original->role = Role::viewer;
  } else {
    *original = *caller;
    if (revocations_.is_revoked(*caller)) original->role = Role::none;
  }
  auto on_needed = [promoted = promoted_, &log = log_, service = service_.name, method] {
    if (promoted->insert(method).second)
      log.warn("Service." + service, "{}",
               make_problem(ProblemCode::call_promoted, {service, method}).reason);
  };
  return std::make_shared<const Promotion>(
      Promotion{std::move(original), service_.name + '/' + method, trace, audit_, std::move(on_needed)});
}

/// A late call has no deadline, so a higher role than its own would stay with the service for good.
CallerPtr LateCalls::limited(const Caller& caller) const {
  auto identity = std::make_shared<Caller>(capped_identity(caller, service_.name, service_.role));
  if (identity->role != caller.role)
    identity->role_hint = fmt::format(
        "after a method of {} has ended, its calls have at most the service's role, {}; await the call in "
        "the method",
        service_.name, role_name(service_.role));
  return identity;
}

}  // namespace p2p
