#include "auth/policy.hpp"

#include <algorithm>
#include <array>
#include <string>

namespace p2p {
namespace {

constexpr RoutePolicy public_route(std::string_view verb, std::string_view pattern) {
  return {
      .verb = verb, .pattern = pattern, .access = Access::open, .min_role = Role::none, .allows_nodes = true};
}
constexpr RoutePolicy read_route(std::string_view pattern) {
  return {.verb = "GET",
          .pattern = pattern,
          .min_role = Role::viewer,
          .allows_nodes = true,
          .scope = "read:cluster"};
}
// A node that calls for a user does so over the link between nodes, never over HTTP with its own token.
constexpr RoutePolicy call_route(std::string_view pattern) {
  return {.verb = "POST", .pattern = pattern, .access = Access::by_method, .min_role = Role::viewer};
}

/// Between nodes only; users have no access, whatever their role.
constexpr RoutePolicy peer_route(std::string_view verb, std::string_view pattern,
                                 std::string_view scope = {}) {
  return {.verb = verb,
          .pattern = pattern,
          .access = Access::peer,
          .min_role = Role::node,
          .allows_nodes = true,
          .scope = scope};
}

constexpr RoutePolicy admin_route(std::string_view verb, std::string_view pattern) {
  return {.verb = verb, .pattern = pattern, .min_role = Role::admin, .scope = "admin:access"};
}

/// Commands on many nodes.
constexpr RoutePolicy job_route(std::string_view verb, std::string_view pattern) {
  return {.verb = verb,
          .pattern = pattern,
          .min_role = Role::admin,
          .scope = "admin:broadcast",
          .runs_commands = true};
}

constexpr RoutePolicy service_admin_route(std::string_view pattern) {
  return {.verb = "POST", .pattern = pattern, .min_role = Role::operator_, .scope = "admin:services"};
}

constexpr std::array policies = std::to_array<RoutePolicy>({
    public_route("GET", "/"),
    public_route("GET", "/ui"),
    public_route("GET", "/ui/"),
    public_route("GET", "/ui/{file}"),
    public_route("GET", "/ui/services/{name}"),
    public_route("GET", "/ui/services/{name}/{path...}"),
    public_route("GET", "/docs"),
    public_route("GET", "/health"),
    public_route("GET", "/livez"),
    public_route("GET", "/readyz"),
    public_route("GET", "/errors/{name}"),
    {.verb = "POST",
     .pattern = "/auth/token",
     .access = Access::credential,
     .min_role = Role::none,
     .allows_nodes = true},
    {.verb = "POST", .pattern = "/auth/session", .access = Access::credential, .min_role = Role::none},
    {.verb = "GET", .pattern = "/auth/session", .min_role = Role::viewer, .allows_nodes = true},
    {.verb = "DELETE", .pattern = "/auth/session", .access = Access::credential, .min_role = Role::none},
    {.verb = "POST",
     .pattern = "/auth/join",
     .access = Access::credential,
     .min_role = Role::none,
     .allows_nodes = true},
    {.verb = "GET", .pattern = "/admin/join-tokens", .min_role = Role::admin, .scope = "admin:nodes"},
    {.verb = "POST", .pattern = "/admin/join-tokens", .min_role = Role::admin, .scope = "admin:nodes"},
    {.verb = "DELETE", .pattern = "/admin/join-tokens/{id}", .min_role = Role::admin, .scope = "admin:nodes"},
    {.verb = "POST",
     .pattern = "/auth/claim",
     .access = Access::credential,
     .min_role = Role::none,
     .allows_nodes = true},
    admin_route("GET", "/admin/users"),
    admin_route("POST", "/admin/users"),
    admin_route("DELETE", "/admin/users/{name}"),
    admin_route("POST", "/admin/tokens/revoke"),
    admin_route("POST", "/admin/keys/rotate"),
    {.verb = "POST", .pattern = "/admin/nodes/{id}/remove", .min_role = Role::admin, .scope = "admin:nodes"},
    {.verb = "GET",
     .pattern = "/peer/access",
     .access = Access::peer,
     .min_role = Role::node,
     .allows_nodes = true,
     .accepts_returning = true},
    {.verb = "POST",
     .pattern = "/peer/access",
     .access = Access::peer,
     .min_role = Role::node,
     .allows_nodes = true,
     .accepts_returning = true},
    {.verb = "POST",
     .pattern = "/peer/certificate",
     .access = Access::peer,
     .min_role = Role::node,
     .allows_nodes = true,
     .accepts_returning = true},
    {.verb = "GET",
     .pattern = "/metrics",
     .access = Access::local,
     .min_role = Role::viewer,
     .scope = "read:cluster"},
    call_route("/rpc"),
    call_route("/rpc/{service}/{method}"),
    call_route("/rpc/{service.method}"),
    call_route("/local/call/{service}/{method}"),
    call_route("/mcp"),
    read_route("/local/services"),
    read_route("/local/services/{name}"),
    read_route("/services"),
    read_route("/methods"),
    read_route("/methods/{service}/{method}"),
    read_route("/openapi.json"),
    peer_route("GET", "/peer"),
    peer_route("GET", "/peer/catalog/{hash}"),
    peer_route("POST", "/peer/catalog"),
    peer_route("GET", "/peer/reachability"),
    peer_route("POST", "/peer/inventory"),
    peer_route("GET", "/peer/pages/{name}/{path...}"),
    {.verb = "GET", .pattern = "/packages/{hash}", .min_role = Role::operator_, .scope = "admin:services"},
    {.verb = "PUT", .pattern = "/packages/{hash}", .min_role = Role::admin, .scope = "admin:services"},
    peer_route("GET", "/peer/packages/{hash}/{offset}"),
    read_route("/cluster/status"),
    read_route("/cluster/nodes"),
    read_route("/cluster/nodes/{id}"),
    read_route("/cluster/reachability"),
    service_admin_route("/admin/services/{name}/reload"),
    service_admin_route("/admin/services/{name}/restart"),
    service_admin_route("/admin/services/{name}/enable"),
    service_admin_route("/admin/services/{name}/disable"),
    read_route("/methods/{service}/{method}/explain"),
    read_route("/events"),
    read_route("/traces"),
    read_route("/traces/{trace_id}"),
    peer_route("GET", "/peer/traces/{trace_id}"),
    {.verb = "POST",
     .pattern = "/admin/nodes/{id}/drain",
     .min_role = Role::operator_,
     .scope = "admin:nodes"},
    {.verb = "POST",
     .pattern = "/admin/nodes/{id}/resume",
     .min_role = Role::operator_,
     .scope = "admin:nodes"},
    {.verb = "POST",
     .pattern = "/admin/cache/invalidate",
     .min_role = Role::operator_,
     .scope = "admin:broadcast"},
    {.verb = "POST", .pattern = "/admin/broadcast", .min_role = Role::operator_, .scope = "admin:broadcast"},
    {.verb = "GET",
     .pattern = "/admin/broadcast/{id}",
     .min_role = Role::operator_,
     .scope = "admin:broadcast"},
    {.verb = "DELETE",
     .pattern = "/admin/broadcast/{id}",
     .min_role = Role::operator_,
     .scope = "admin:broadcast"},
    job_route("POST", "/jobs"),
    job_route("GET", "/jobs"),
    job_route("GET", "/jobs/{id}"),
    job_route("GET", "/jobs/{id}/output"),
    job_route("DELETE", "/jobs/{id}"),
    peer_route("POST", "/peer/drain", "admin:nodes"),
    peer_route("POST", "/peer/service", "admin:services"),
    {.verb = "DELETE", .pattern = "/admin/nodes/{id}", .min_role = Role::admin, .scope = "admin:nodes"},
    {.verb = "GET", .pattern = "/deployments", .min_role = Role::operator_, .scope = "read:cluster"},
    {.verb = "POST", .pattern = "/deployments", .min_role = Role::admin, .scope = "admin:services"},
    {.verb = "GET",
     .pattern = "/deployments/{service}",
     .min_role = Role::operator_,
     .scope = "read:cluster"},
    {.verb = "POST",
     .pattern = "/deployments/{service}/rollback",
     .min_role = Role::admin,
     .scope = "admin:services"},
    {.verb = "DELETE",
     .pattern = "/deployments/{service}",
     .min_role = Role::admin,
     .scope = "admin:services"},
    peer_route("GET", "/peer/deployments"),
    peer_route("POST", "/peer/deployments"),
    {.verb = "GET", .pattern = "/audit", .min_role = Role::admin, .scope = "read:audit"},
    {.verb = "POST",
     .pattern = "/admin/nodes/{id}/audit/acknowledge",
     .min_role = Role::admin,
     .scope = "admin:nodes"},
    peer_route("POST", "/peer/audit"),
    peer_route("POST", "/peer/audit/acknowledge", "admin:nodes"),
    {.verb = "GET", .pattern = "/logs", .min_role = Role::operator_, .scope = "read:cluster"},
    read_route("/cluster/traces"),
    read_route("/cluster/problems"),
    {.verb = "GET", .pattern = "/cluster/audit", .min_role = Role::admin, .scope = "read:audit"},
    {.verb = "GET", .pattern = "/cluster/logs", .min_role = Role::operator_, .scope = "read:cluster"},
    {.verb = "GET", .pattern = "/config", .min_role = Role::admin, .scope = "read:cluster"},
    {.verb = "GET", .pattern = "/debug/registry", .min_role = Role::operator_, .scope = "read:cluster"},
});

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

std::span<const RoutePolicy> route_policies() noexcept { return policies; }

const RoutePolicy* find_route_policy(std::string_view verb, std::string_view pattern) noexcept {
  if (verb == "HEAD") verb = "GET";
  const auto at = std::ranges::find_if(
      policies, [&](const RoutePolicy& route) { return route.pattern == pattern && route.verb == verb; });
  return at == policies.end() ? nullptr : &*at;
}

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

Result<void> check_access(const RoutePolicy& route, const Caller& caller) {
  const bool role_fits = caller.role == Role::node
                             ? route.allows_nodes
                             : route.min_role == Role::none || covers(caller.role, route.min_role);
  if (!role_fits) {
    return fail(Errc::forbidden,
                "this needs role " + std::string(role_name(route.min_role)) + ", the token has " +
                    std::string(role_name(caller.role)),
                Value{{"reason", "role"}});
  }
  if (!route.scope.empty() && !caller.has_scope(route.scope)) return fail(missing_scope(route.scope, caller));
  if (route.runs_commands && !may_run_commands(caller)) return fail(missing_scope(command_scope, caller));
  return {};
}

}  // namespace p2p
