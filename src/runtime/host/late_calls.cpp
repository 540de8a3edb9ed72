#include "host/late_calls.hpp"

#include <utility>

#include <fmt/format.h>

#include "host/call_cap.hpp"
#include "model/value_text.hpp"

namespace p2p {

LateCalls::LateCalls(Service service, const Revocations& revocations)
    : service_(std::move(service)), revocations_(revocations) {}

void LateCalls::note_discarded_result(std::int64_t request) {
  discarded_results_.insert(request);
  if (discarded_results_.size() > max_discarded_results) discarded_results_.erase(discarded_results_.begin());
}

/// The process alone cannot tell whether the method of a bound proxy has timed out:
///
/// 1. The method starts further work, and then blocks its event loop.
/// 2. The deadline passes. The node fails the call, and sends `$/cancel`.
/// 3. The method returns before the process has read that message.
Result<LateCall> LateCalls::admit(const Value& after) {
  const std::string method = plain_text(after["method"]);
  if (after["id"].kind() != Value::Kind::integer || after["ticket"].kind() != Value::Kind::integer ||
      !service_.methods.contains(method))
    return fail(Errc::invalid_params, "after: expected the id, ticket and method of an earlier invoke");
  const auto refuse = [](std::string_view why) {
    return fail(Errc::cancelled, fmt::format("the call was not run: {}; {}", why, late_call_advice));
  };
  if (after["bound"] == Value(true) && discarded_results_.contains(after["id"].as_int()))
    return refuse(method + " had timed out or been cancelled");
  const CallerPtr caller = callers_.find(after["ticket"].as_int());
  if (caller == nullptr)
    return refuse(fmt::format("{} has ended, and the node remembers only its service's last {} callers",
                              method, RecentCallers::capacity));
  if (revocations_.is_revoked(*caller))
    return refuse(method + " has ended, and its caller's access was revoked");
  return LateCall{.caller = limited(*caller),
                  .method = service_.name + '/' + method,
                  .trace = read_traceparent(plain_text(after["trace"])).value_or(TraceParent())};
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
