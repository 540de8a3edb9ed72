// CallCap: limits the calls of a service that has or asks for its own account, so that it cannot borrow the rights of
// its callers. It is applied where a call leaves the service's process, so it also holds for nodes of earlier releases.
//
// Threads: the home loop's.
#pragma once

#include <string>

#include "model/caller.hpp"
#include "registry/call_audit.hpp"

namespace p2p {

/// The identity of the calls that `service` makes for `caller`. It has at most `role`, and no rules. It keeps the name,
/// scopes and credential, so that auditing and revocation work, and its `amr` names the service.
[[nodiscard]] Caller capped_identity(const Caller& caller, const std::string& service, Role role);

class CallCap {
 public:
  /// `role`: the service's. `audit` may be null.
  CallCap(std::string service, const std::string& node, Role role, CallAudit* audit);

  [[nodiscard]] const CallerPtr& own_identity() const noexcept { return own_; }

  /// `capped_identity` with the service's role.
  [[nodiscard]] CallerPtr identity_for(const CallerPtr& caller);

  /// Refuses the methods of `system` that are closed whatever the role, and records that.
  [[nodiscard]] Result<void> admit(const MethodPath& path, const CallerPtr& caller, TraceId trace) const;

 private:
  const std::string service_;
  const CallerPtr own_;
  CallAudit* const audit_;
  CallerPtr last_caller_, last_identity_;  // a link to another node sends each new identity in full
};

}  // namespace p2p
