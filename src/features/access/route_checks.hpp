// What the audited routes of this feature share.
//
// Threads: the main loop.
#pragma once

#include "access/documents/users.hpp"
#include "access/table/change_outcome.hpp"
#include "access/tokens/login_guard.hpp"
#include "access/users/access_control.hpp"
#include "access/users/user_texts.hpp"
#include "model/definition_digest.hpp"
#include "service_layer/dry_run.hpp"

namespace p2p {

using RouteCheck = std::function<Result<void>(ApiContext&, const Request&)>;

/// Runs `check` before the route reads its body. What may change while the start is recorded must be checked again.
[[nodiscard]] Route checked_first(RouteCheck check, Route route);
/// Fails in local mode, where `control` is null.
[[nodiscard]] RouteCheck needs_users(const AccessControl* control);
/// For the `prepare` of a route that changes or removes what its path names. That becomes `call.event.object`.
[[nodiscard]] Result<void> prepare_named_change(ChangeCall& call);
[[nodiscard]] Result<void> prepare_removal(NoBody& body, ChangeCall& call);
/// invalid_params if members of the body would have no effect. A credential must not get other terms than were meant.
[[nodiscard]] Result<void> check_no_member_ignored(const ChangeCall& call);

/// Fails unless the caller is an administrator, or has a rule for `rights`. Reading by a rule is recorded.
[[nodiscard]] Result<void> admit_to_rights(ApiContext& api, const Request& request);
/// For the audit record of a login, which names the user as its actor.
void record_login(const GrantedLogin& login, const char* method, AuditEvent& event);

/// Runs `commit`, which changes the user or their rules before it returns, unless the request's `if_match` is outdated. Its result
/// gets the digest that the user had right after the commit, so that a later change by someone else is still noticed.
template <class Out, class Commit>
void change_matching_user(const AccessControl& control, const std::string& name, const ChangeCall& call,
                          AccessDone<Out> done, Commit commit) {
  if (auto same =
          check_match(call.query.get("if_match"), user_digest(*control.table(), name), "user " + name);
      !same)
    return done(fail(same.error()));
  const auto committed = std::make_shared<std::optional<std::string>>();
  commit([&control, name, committed, done = std::move(done)](Result<Out> result) mutable {
    if (result) result->digest = committed->value_or(user_digest(*control.table(), name));
    done(std::move(result));
  });
  *committed = user_digest(*control.table(), name);
}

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
