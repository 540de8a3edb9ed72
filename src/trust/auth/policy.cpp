#include "auth/policy.hpp"

#include <string>

namespace p2p {
namespace {

constexpr std::string_view command_scope = "rpc:system/execute_command";

/// `admin:broadcast` is not enough, because every broadcast needs it. `admin:*` includes deployments, which run any code.
bool may_run_commands(const Caller& caller) {
  return caller.may_call({"system", "execute_command"}, {}) ||
         caller.may_call({"system", "start_command"}, {}) || caller.has_scope("admin:*");
}

Error missing_scope(std::string_view scope, const Caller& caller) {
  return {Errc::forbidden, "the token lacks the scope " + std::string(scope),
          Value{{"reason", "scope"},
                {"hint", caller.role_hint.empty() ? "use a token that was issued with this scope"
                                                  : caller.role_hint}}};
}

}  // namespace

bool needs_no_token(const RoutePolicy& route, bool loopback_node) noexcept {
  switch (route.access) {
    case Access::open:
    case Access::credential: return true;
    case Access::local: return loopback_node;
    case Access::role:
    case Access::peer:
    case Access::by_method: return false;
  }
  return false;
}

Result<void> check_access(const RoutePolicy& route, const Caller& caller, Actions held) {
  const bool role_fits = caller.role == Role::node
                             ? route.allows_nodes
                             : route.min_role == Role::none || covers(caller.role, route.min_role);
  if (!role_fits && (route.rules & held) == 0) {
    return fail(Errc::forbidden,
                "this requires the " + std::string(role_name(route.min_role)) +
                    " role, but the token has the " + std::string(role_name(caller.role)) + " role" +
                    (route.rules != 0 && caller.user_id != 0
                         ? ", and no rule allows it; a rule may have expired or been removed"
                         : ""),
                Value{{"reason", "role"}});
  }
  if (!route.scope.empty() && !caller.has_scope(route.scope)) return fail(missing_scope(route.scope, caller));
  if (route.runs_commands && !may_run_commands(caller)) return fail(missing_scope(command_scope, caller));
  return {};
}

}  // namespace p2p
