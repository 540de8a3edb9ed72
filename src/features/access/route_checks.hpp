// What the audited routes of this feature share.
//
// Threads: the main loop.
#pragma once

#include "access/change_outcome.hpp"
#include "access/documents/users.hpp"
#include "access/login_guard.hpp"
#include "service_layer/dry_run.hpp"

namespace p2p {

class AccessControl;
using RouteCheck = std::function<Result<void>(ApiContext&, const Request&)>;

/// Runs `check` before the route reads its body. What may change while the start is recorded must be checked again.
[[nodiscard]] Route checked_first(RouteCheck check, Route route);
/// Fails in local mode, where `control` is null.
[[nodiscard]] RouteCheck needs_users(const AccessControl* control);
/// For the `prepare` of a route that changes or removes what its path names. That becomes `call.event.object`.
[[nodiscard]] Result<void> prepare_named_change(ChangeCall& call);
[[nodiscard]] Result<void> prepare_removal(NoBody& body, ChangeCall& call);
/// Empty, or one warning that names the members of the body that had no effect.
[[nodiscard]] std::vector<std::string> ignored_member_warnings(const ChangeCall& call);

/// Fails unless the caller is an administrator, or has a rule for `rights`. Reading by a rule is recorded.
[[nodiscard]] Result<void> admit_to_rights(ApiContext& api, const Request& request);
/// For the audit record of a login, which names the user as its actor.
void record_login(const GrantedLogin& login, const char* method, AuditEvent& event);

/// The callback that ends a change. Without a caller, the change is a login or a join, whose failures are counted.
template <class In, class Out>
[[nodiscard]] auto ending(const RouteChange<In, Out>& change, const Preview& preview = {}) {
  return [change, preview](Result<Out> result) {
    count_login(change.call().api, change.call().request, result ? nullptr : &result.error());
    if constexpr (requires { result->differences; })
      if (result) result->differences.record_in(change.call().event.params);
    finishing(change, preview)(with_change_outcome(std::move(result)));
  };
}

}  // namespace p2p
