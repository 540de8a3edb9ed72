// LateCalls: decides whose rights a *late call* has: one that a service's process makes for a method that has already
// ended. The process says which method that was in `after` (docs/protocol/service-host.md).
//
// A late call has the identity of the method's caller, with at most the service's role.
//
// Threads: the home loop.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "host/recent_callers.hpp"
#include "model/revocations.hpp"
#include "model/trace_context.hpp"

namespace p2p {

/// Ends the message of each refusal.
inline constexpr std::string_view late_call_advice =
    "await the call before the method ends, or use spawn or as_service for work of the service itself";

struct LateCall {
  CallerPtr caller{};
  std::string method{};  ///< the one that has ended: "shop/sell"
  TraceParent trace{};
};

class LateCalls {
 public:
  struct Service {
    std::string name;
    std::set<std::string> methods;
    Role role = Role::operator_;
  };
  static constexpr std::size_t max_discarded_results = 4096;  ///< each takes 48 bytes

  LateCalls(Service service, const Revocations& revocations);

  [[nodiscard]] std::int64_t ticket_for(const CallerPtr& caller) { return callers_.ticket_for(caller); }
  /// The process has returned a result for this request, which had already timed out or been cancelled.
  void note_discarded_result(std::int64_t request);
  [[nodiscard]] Result<LateCall> admit(const Value& after);

 private:
  [[nodiscard]] CallerPtr limited(const Caller& caller) const;

  const Service service_;
  const Revocations& revocations_;
  RecentCallers callers_;
  std::set<std::int64_t> discarded_results_;
};

}  // namespace p2p
