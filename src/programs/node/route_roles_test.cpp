// What holds for all routes of a node: their roles and their descriptions.
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "model/rule.hpp"
#include "node/node_routes_test.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/openapi/openapi_route.hpp"

namespace p2p {
namespace {

/// A pattern matches itself.
const Route* route_at(std::string_view verb, std::string_view pattern) {
  return node_routes().match(verb, pattern).route;
}

Caller route_caller(Role role, std::vector<Scope> scopes = {}) {
  Caller caller;
  caller.subject = "client";
  caller.role = role;
  caller.scopes = std::move(scopes);
  return caller;
}

/// One letter for each kind of client: no token on loopback, no token on a network, viewer, operator, admin,
/// node. y: allowed.
std::string role_letters(const RoutePolicy& route) {
  std::string out;
  for (const bool loopback : {true, false}) {
    out += needs_no_token(route, loopback) && route.access != Access::credential ? 'y' : '-';
  }
  for (const Role role : {Role::viewer, Role::operator_, Role::admin, Role::node}) {
    out += check_access(route, route_caller(role)) ? 'y' : '-';
  }
  return out;
}

std::string opening_actions(const RoutePolicy& route) {
  std::string words;
  const Caller viewer = route_caller(Role::viewer);
  for (const std::string action : {"run", "shell", "cp", "forward", "reboot", "logs", "unit:a", "call:a/b",
                                   "deploy:a", "runbook:a", "audit", "rights", "mute", "own:a", "review"})
    if (!check_access(route, viewer) &&
        check_access(route, viewer, actions_of(WantedAction::parse(action).value().action)))
      words += (words.empty() ? "" : " ") + action.substr(0, action.find(':'));
  return words;
}

struct RoleRow {
  std::string_view verb, pattern, access;
  std::string_view rules{};  ///< the actions whose rules let a viewer reach the handler
};

// The table of permissions, written a second time on purpose, so that a change must be made twice.
constexpr RoleRow role_table[] = {
    {"GET", "/", "yyyyyy"},
    {"GET", "/ui", "yyyyyy"},
    {"GET", "/ui/", "yyyyyy"},
    {"GET", "/ui/callback.html", "yyyyyy"},
    {"GET", "/ui/{file}", "yyyyyy"},
    {"GET", "/docs", "yyyyyy"},
    {"GET", "/ui/services/{name}", "yyyyyy"},
    {"GET", "/ui/services/{name}/{path...}", "yyyyyy"},
    {"GET", "/peer/pages/{name}/{path...}", "-----y"},
    {"POST", "/auth/session", "--yyy-"},
    {"GET", "/auth/session", "--yyyy"},
    {"DELETE", "/auth/session", "--yyy-"},
    {"GET", "/health", "yyyyyy"},
    {"GET", "/livez", "yyyyyy"},
    {"GET", "/readyz", "yyyyyy"},
    {"GET", "/errors/{name}", "yyyyyy"},
    {"POST", "/auth/token", "--yyyy"},
    {"GET", "/metrics", "y-yyy-"},
    {"POST", "/rpc", "--yyy-"},
    {"POST", "/rpc/{service}/{method}", "--yyy-"},
    {"POST", "/rpc/{service.method}", "--yyy-"},
    {"POST", "/local/call/{service}/{method}", "--yyy-"},
    {"POST", "/mcp", "--yyy-"},
    {"GET", "/local/services", "--yyyy"},
    {"GET", "/local/services/{name}", "--yyyy"},
    {"GET", "/services", "--yyyy"},
    {"GET", "/methods", "--yyyy"},
    {"GET", "/methods/{service}/{method}", "--yyyy"},
    {"GET", "/openapi.json", "--yyyy"},
    {"GET", "/methods/{service}/{method}/explain", "--yyyy"},
    {"GET", "/cluster/status", "--yyyy"},
    {"GET", "/cluster/nodes", "--yyyy"},
    {"GET", "/cluster/nodes/{id}", "--yyyy"},
    {"GET", "/cluster/reachability", "--yyyy"},
    {"GET", "/peer/catalog/{hash}", "-----y"},
    {"POST", "/peer/catalog", "-----y"},
    {"GET", "/peer/reachability", "-----y"},
    {"GET", "/config", "----y-"},
    {"GET", "/debug/registry", "---yy-"},
    {"GET", "/logs", "---yy-"},
    {"GET", "/audit", "----y-", "audit"},
    {"POST", "/admin/nodes/{id}/audit/acknowledge", "----y-"},
    {"POST", "/peer/audit", "-----y"},
    {"POST", "/peer/audit/acknowledge", "-----y"},
    {"POST", "/peer/audit/faults", "-----y"},
    {"GET", "/cluster/logs", "---yy-", "own"},
    {"GET", "/cluster/audit", "----y-", "audit"},
    {"GET", "/admin/tokens", "----y-"},
    {"GET", "/cluster/traces", "--yyyy"},
    {"GET", "/cluster/problems", "--yyyy"},
    {"GET", "/events", "--yyyy"},
    {"POST", "/admin/nodes/{id}/drain", "---yy-"},
    {"POST", "/admin/nodes/{id}/resume", "---yy-"},
    {"DELETE", "/admin/nodes/{id}", "----y-"},
    {"POST", "/auth/join", "--yyyy"},
    {"POST", "/auth/claim", "--yyyy"},
    {"GET", "/auth/sso", "yyyyyy"},
    {"POST", "/auth/sso/start", "--yyyy"},
    {"POST", "/auth/sso/finish", "--yyyy"},
    {"GET", "/admin/sso", "----y-", "rights"},
    {"POST", "/admin/sso", "----y-"},
    {"DELETE", "/admin/sso", "----y-"},
    {"GET", "/peer/sso", "-----y"},
    {"POST", "/peer/sso", "-----y"},
    {"GET", "/admin/rules", "----y-", "rights review"},
    {"POST", "/admin/rules", "----y-"},
    {"POST", "/batch/access", "----y-"},
    {"DELETE", "/admin/rules/{id}", "----y-", "review"},
    {"GET", "/auth/rules", "--yyy-"},
    {"POST", "/auth/can", "--yyy-"},
    {"POST", "/admin/labels", "----y-", "review"},
    {"POST", "/batch/labels", "----y-"},
    {"POST", "/peer/labels", "-----y"},
    {"GET", "/cluster/journal", "----y-", "logs"},
    {"GET", "/cluster/nodes/{id}/history", "--yyyy"},
    {"POST", "/peer/history", "-----y"},
    {"GET", "/endpoints", "--yyyy"},
    {"POST", "/peer/endpoints", "-----y"},
    {"GET", "/cluster/services", "--yyyy"},
    {"GET", "/cluster/services/{name}", "--yyyy"},
    {"GET", "/cluster/activity", "--yyyy"},
    {"GET", "/services/{name}/usage", "--yyyy"},
    {"GET", "/services/{name}/crashes", "---yy-", "own"},
    {"GET", "/cluster/facts", "--yyyy"},
    {"GET", "/cluster/facts/keys", "--yyyy"},
    {"POST", "/cluster/facts/refresh", "---yy-"},
    {"POST", "/peer/facts/report", "-----y"},
    {"POST", "/peer/facts/copy", "-----y"},
    {"POST", "/peer/jobs/output", "-----y"},
    {"POST", "/cluster/config", "----y-", "review"},
    {"GET", "/peer/config", "-----y"},
    {"POST", "/peer/config/change", "-----y"},
    {"POST", "/peer/config/preview", "-----y"},
    {"POST", "/peer/config/probe", "-----y"},
    {"POST", "/peer/jobs/permission", "-----y"},
    {"POST", "/peer/jobs/restart-check", "-----y"},
    {"POST", "/peer/facts/query", "-----y"},
    {"POST", "/peer/facts/refresh", "-----y"},
    {"GET", "/admin/users", "----y-", "rights review"},
    {"POST", "/admin/users/{name}", "----y-", "review"},
    {"POST", "/admin/users", "----y-"},
    {"DELETE", "/admin/users/{name}", "----y-", "review"},
    {"POST", "/admin/tokens/revoke", "----y-"},
    {"POST", "/admin/keys/rotate", "----y-"},
    {"POST", "/admin/nodes/{id}/remove", "----y-"},
    {"POST", "/admin/removal-plan", "----y-"},
    {"GET", "/peer/access", "-----y"},
    {"POST", "/peer/access", "-----y"},
    {"GET", "/admin/join-tokens", "----y-"},
    {"POST", "/admin/join-tokens", "----y-"},
    {"DELETE", "/admin/join-tokens/{id}", "----y-"},
    {"POST", "/peer/certificate", "-----y"},
    {"POST", "/peer/coordinators", "-----y"},
    {"POST", "/peer/store", "-----y"},
    {"POST", "/peer/store/members", "-----y"},
    {"GET", "/peer/coordinators", "-----y"},
    {"GET", "/peer/ca-key", "-----y"},
    {"POST", "/peer/packages", "-----y"},
    {"POST", "/peer/audit/records", "-----y"},
    {"POST", "/admin/coordinators/handover", "----y-"},
    {"GET", "/admin/ca", "----y-"},
    {"POST", "/admin/ca/rotate", "----y-"},
    {"POST", "/admin/ca/finish", "----y-"},
    {"POST", "/auth/ca", "--yyy-"},
    {"GET", "/cluster/coordinators", "--yyyy"},
    {"GET", "/cluster/hubs", "--yyyy"},
    {"POST", "/admin/hubs/{id}", "----y-"},
    {"POST", "/admin/hubs/{id}/remove", "----y-"},
    {"GET", "/peer/hub", "-----y"},
    {"POST", "/admin/coordinators/dismiss", "----y-"},
    {"POST", "/admin/coordinators/recover", "----y-"},
    {"POST", "/peer/drain", "-----y"},
    {"POST", "/peer/service", "-----y"},
    {"POST", "/peer/service/preview", "-----y"},
    {"GET", "/peer", "-----y"},
    {"GET", "/peer/idle-services", "-----y"},
    {"GET", "/traces", "--yyyy"},
    {"GET", "/traces/{trace_id}", "--yyyy"},
    {"GET", "/peer/traces/{trace_id}", "-----y"},
    {"POST", "/admin/cache/invalidate", "---yy-"},
    {"POST", "/admin/broadcast", "---yy-", "unit call audit"},
    {"GET", "/admin/broadcast/{id}", "---yy-", "unit call audit"},
    {"DELETE", "/admin/broadcast/{id}", "---yy-", "unit call audit"},
    {"GET", "/data-plans/{service}", "----y-", "own"},
    {"GET", "/channels", "----y-", "run shell cp forward own"},
    {"GET", "/channels/{node}/{kind}", "----y-", "run shell cp forward own"},
    {"POST", "/peer/channels", "-----y"},
    {"POST", "/peer/pieces", "-----y"},
    {"GET", "/jobs", "----y-", "run reboot unit runbook own"},
    {"POST", "/jobs", "----y-", "run reboot unit runbook own"},
    {"GET", "/jobs/{id}", "----y-", "run reboot unit runbook own"},
    {"GET", "/jobs/{id}/output", "----y-", "run reboot unit runbook own"},
    {"POST", "/jobs/{id}/retry", "----y-", "run reboot unit runbook own"},
    {"GET", "/jobs/{id}/packages", "----y-", "run reboot unit runbook own"},
    {"DELETE", "/jobs/{id}", "----y-", "run reboot unit runbook own"},
    {"GET", "/packages/{hash}", "---yy-", "deploy review"},
    {"PUT", "/packages/{hash}", "----y-", "deploy"},
    {"PUT", "/packages/{hash}/index", "----y-", "deploy"},
    {"PUT", "/package-chunks", "----y-", "deploy"},
    {"POST", "/packages/{hash}/share", "----y-"},
    {"GET", "/peer/package-index/{hash}", "-----y"},
    {"POST", "/peer/package-chunks/{hash}", "-----y"},
    {"GET", "/peer/packages/{hash}/{offset}", "-----y"},
    {"GET", "/cluster/store-lag", "----y-"},
    {"GET", "/stores", "----y-"},
    {"GET", "/stores/{store_name}", "----y-"},
    {"GET", "/stores/{store_name}/values", "----y-"},
    {"DELETE", "/stores/{store_name}", "----y-"},
    {"POST", "/peer/stores/ticket", "-----y"},
    {"POST", "/peer/stores/requests", "-----y"},
    {"POST", "/peer/stores/copy", "-----y"},
    {"POST", "/peer/stores/heads", "-----y"},
    {"POST", "/peer/stores/rows", "-----y"},
    {"POST", "/peer/stores/confirm", "-----y"},
    {"POST", "/peer/stores/merge", "-----y"},
    {"GET", "/deployments", "---yy-", "deploy review"},
    {"POST", "/deployments", "----y-", "deploy review"},
    {"GET", "/deployments/{service}", "---yy-", "deploy review"},
    {"POST", "/deployments/{service}/rollback", "----y-", "deploy"},
    {"POST", "/deployments/{service}/accept-loss", "----y-"},
    {"POST", "/deployments/{service}/move", "----y-"},
    {"DELETE", "/deployments/{service}", "----y-", "deploy review"},
    {"GET", "/runbooks", "----y-", "runbook review"},
    {"POST", "/runbooks", "----y-", "review"},
    {"POST", "/batch/runbooks", "----y-"},
    {"GET", "/runbooks/{name}", "----y-", "runbook"},
    {"DELETE", "/runbooks/{name}", "----y-", "review"},
    {"POST", "/runbooks/{name}/pause", "----y-"},
    {"POST", "/runbooks/{name}/resume", "----y-"},
    {"GET", "/notify", "----y-", "mute review"},
    {"POST", "/notify/receivers", "----y-"},
    {"DELETE", "/notify/receivers/{receiver}", "----y-"},
    {"POST", "/notify/receivers/{receiver}/test", "----y-"},
    {"POST", "/notify/mute", "----y-", "mute"},
    {"POST", "/notify/unmute", "----y-", "mute"},
    {"POST", "/peer/reservations", "-----y"},
    {"POST", "/peer/reservations/relayed", "-----y"},
    {"GET", "/peer/runbooks", "-----y"},
    {"POST", "/peer/runbooks", "-----y"},
    {"GET", "/peer/schedules", "-----y"},
    {"POST", "/peer/schedules", "-----y"},
    {"GET", "/peer/notify", "-----y"},
    {"POST", "/peer/notify", "-----y"},
    {"POST", "/peer/notify/queue", "-----y"},
    {"GET", "/cluster/title", "--yyyy"},
    {"POST", "/cluster/title", "----y-"},
    {"DELETE", "/cluster/title", "----y-"},
    {"GET", "/peer/title", "-----y"},
    {"GET", "/vars", "----y-", "own review"},
    {"POST", "/vars", "----y-", "own"},
    {"POST", "/batch/vars", "----y-"},
    {"GET", "/vars/changes/{change_id}", "----y-", "own"},
    {"DELETE", "/vars/changes/{change_id}", "----y-", "own"},
    {"GET", "/peer/vars", "-----y"},
    {"POST", "/peer/vars", "-----y"},
    {"POST", "/peer/vars/own", "-----y"},
    {"POST", "/peer/vars/report", "-----y"},
    {"POST", "/peer/inventory", "-----y"},
    {"GET", "/peer/deployments", "-----y"},
    {"POST", "/peer/leases/batch", "-----y"},
    {"POST", "/peer/leases/copy", "-----y"},
    {"POST", "/peer/leases/relayed", "-----y"},
    {"POST", "/peer/service-jobs", "-----y"},
    {"POST", "/peer/service-jobs/relayed", "-----y"},
    {"POST", "/peer/stores/relayed", "-----y"},
    {"POST", "/peer/deployments/data", "-----y"},
    {"POST", "/peer/deployments/version", "-----y"},
    {"POST", "/peer/deployments/data-place", "-----y"},
    {"POST", "/peer/deployments/relayed", "-----y"},
    {"POST", "/peer/deployments", "-----y"},
    {"POST", "/admin/services/{name}/reload", "---yy-", "own"},
    {"POST", "/admin/services/{name}/restart", "---yy-", "own"},
    {"POST", "/admin/services/{name}/enable", "---yy-", "own"},
    {"POST", "/admin/services/{name}/disable", "---yy-", "own"},
};

TEST(Policy, each_route_has_the_expected_role) {
  for (const RoleRow& want : role_table) {
    const Route* route = route_at(want.verb, want.pattern);
    ASSERT_NE(route, nullptr) << want.pattern;
    EXPECT_EQ(route->pattern, want.pattern);
    EXPECT_NE(route->handler, nullptr) << want.pattern;
    EXPECT_EQ(role_letters(route->policy), want.access) << want.pattern;
    EXPECT_EQ(opening_actions(route->policy), want.rules) << want.pattern;
  }
  EXPECT_EQ(node_routes().all().size(), std::size(role_table)) << "a route that the table here does not have";
}

TEST(Policy, a_caller_with_role_none_is_refused_everywhere) {
  for (const Route& route : node_routes().all()) {
    if (route.policy.access == Access::role || route.policy.access == Access::by_method) {
      EXPECT_FALSE(check_access(route.policy, route_caller(Role::none))) << route.pattern;
    }
  }
}

TEST(Policy, no_route_is_listed_twice) {
  std::set<std::string> seen;
  for (const Route& route : node_routes().all()) {
    EXPECT_TRUE(seen.insert(std::string(route.verb) + " " + std::string(route.pattern)).second)
        << route.pattern;
  }
}

TEST(Policy, head_has_the_policy_of_get_and_unlisted_verbs_have_none) {
  EXPECT_EQ(route_at("HEAD", "/health"), route_at("GET", "/health"));
  EXPECT_EQ(route_at("GET", "/rpc"), nullptr);
  EXPECT_EQ(route_at("HEAD", "/rpc"), nullptr);
  EXPECT_EQ(route_at("DELETE", "/health"), nullptr);
}

TEST(Policy, scopes_restrict_which_routes_can_be_read) {
  const Route* nodes = route_at("GET", "/cluster/nodes");
  const Route* rpc = route_at("POST", "/rpc");
  EXPECT_TRUE(check_access(nodes->policy, route_caller(Role::viewer, {{"read:cluster"}})));
  EXPECT_TRUE(check_access(rpc->policy, route_caller(Role::viewer, {{"rpc:system/*"}})))
      << "the method's scope is checked later";
  const auto refused = check_access(nodes->policy, route_caller(Role::admin, {{"rpc:system/*"}}));
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code(), Errc::forbidden);
  EXPECT_EQ(refused.error().message(), "the token lacks the scope read:cluster");
}

TEST(Policy, a_rule_does_not_replace_a_scope) {
  constexpr Actions all = 0xFFFF;
  for (const Route& route : node_routes().all())
    EXPECT_TRUE(route.policy.rules == 0 ||
                !check_access(route.policy, route_caller(Role::viewer, {{"rpc:shop/*"}}), all))
        << route.pattern;
}

TEST(Policy, a_refusal_names_the_role_that_is_needed) {
  const auto refused = check_access(route_at("GET", "/debug/registry")->policy, route_caller(Role::viewer));
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().message(), "this requires the operator role, but the token has the viewer role");
}

TEST(OpenApi, each_route_for_users_is_described) {
  const ApiTexts texts = ApiTexts::read(node_routes().all());
  for (const Route& route : node_routes().all()) {
    SCOPED_TRACE(std::string(route.verb) + ' ' + std::string(route.pattern));
    const bool is_page = route.pattern.starts_with("/ui") || route.pattern == "/docs";
    const bool is_upgrade = route.pattern.starts_with("/channels/");  // OpenAPI cannot describe it
    ASSERT_EQ(route.doc.id.empty(), route.policy.access == Access::peer || is_page || is_upgrade);
    if (route.doc.id.empty()) continue;
    const auto operation = describe_route(route, texts, true);
    ASSERT_TRUE(operation) << operation.error().message();
    EXPECT_FALSE(route.doc.summary.empty());
    for (const std::string_view text : {route.doc.body, route.doc.example, route.doc.response})
      EXPECT_TRUE(text.empty() || texts.schemas.find(text) != nullptr || json::parse(text)) << text;
  }
}

}  // namespace
}  // namespace p2p
