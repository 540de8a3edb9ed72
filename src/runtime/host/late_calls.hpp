// LateCalls: decides whose rights a *late call* has: one that a service's process makes for a method that has already
// ended. The process says which method that was, and how it ended, in `after` (docs/protocol/service-host.md).
//
// A late call has the identity of the method's caller, with at most the service's role. The exception is *promotion*:
// after a successful return it has the service's identity, unless service.toml turns that off.
//
// Threads: the home loop.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/log/log.hpp"
#include "base/result.hpp"
#include "host/recent_callers.hpp"
#include "model/revocations.hpp"
#include "model/trace_context.hpp"
#include "registry/promotion.hpp"

namespace p2p {

/// Has either a caller or a promotion.
struct LateCall {
  CallerPtr caller{};
  std::shared_ptr<const Promotion> promotion{};
  TraceParent trace{};
};

class LateCalls {
 public:
  struct Service {
    std::string name;
    std::set<std::string> methods;
    Role role = Role::operator_;
    bool promotes = true;
  };
  static constexpr std::size_t max_discarded_results = 4096;  ///< each takes 48 bytes

  /// `audit` may be null.
  LateCalls(Service service, const Revocations& revocations, CallAudit* audit, Log& log);

  [[nodiscard]] std::int64_t ticket_for(const CallerPtr& caller) { return callers_.ticket_for(caller); }
  /// The process has returned a result for this request, which had already timed out or been cancelled.
  void note_discarded_result(std::int64_t request);
  [[nodiscard]] Result<LateCall> admit(const Value& after);

  /// The methods whose late calls were allowed only by promotion.
  [[nodiscard]] std::vector<std::string> promoted_methods() const {
    return {promoted_->begin(), promoted_->end()};
  }

 private:
  [[nodiscard]] bool is_promoted(const Value& after) const;
  [[nodiscard]] std::shared_ptr<const Promotion> promote(const CallerPtr& caller, const std::string& method,
                                                         TraceId trace) const;
  [[nodiscard]] CallerPtr limited(const Caller& caller) const;

  const Service service_;
  const Revocations& revocations_;
  CallAudit* const audit_;
  Log& log_;
  RecentCallers callers_;
  std::set<std::int64_t> discarded_results_;
  // Shared with the promotions, because the method that one has called may run for longer than this process.
  const std::shared_ptr<std::set<std::string>> promoted_ = std::make_shared<std::set<std::string>>();
};

}  // namespace p2p
