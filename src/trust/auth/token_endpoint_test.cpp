#include "auth/token_endpoint.hpp"

#include <string>

#include <gtest/gtest.h>

namespace p2p {
namespace {

const WallTime now{std::chrono::seconds(1'795'326'813)};
const Value just_client{{"node_id", "client"}};

Result<TokenGrant> local(const Value& body, std::chrono::seconds life = std::chrono::hours(24)) {
  return decide_grant(body, {.local_trust = {}}, {.max_lifetime = life}, now);
}

CallerPtr holder(Role role, std::vector<Scope> scopes = {},
                 std::chrono::seconds left = std::chrono::hours(10)) {
  Caller caller;
  caller.subject = "alice";
  caller.role = role;
  caller.scopes = std::move(scopes);
  caller.expires = now + left;
  return std::make_shared<const Caller>(std::move(caller));
}

Result<TokenGrant> with_token(const CallerPtr& caller, const Value& body) {
  const Result<CallerPtr> bearer = caller;
  return decide_grant(body, {.bearer = &bearer}, {}, now);
}

std::string problem(const Result<TokenGrant>& grant) {
  return grant ? "granted" : std::string(errc_name(grant.error().code())) + ": " + grant.error().message();
}

TEST(TokenEndpoint, the_documented_request_gets_an_admin_token_for_a_day_by_local_trust) {
  const auto grant = local(just_client);
  ASSERT_TRUE(grant);
  EXPECT_EQ(grant->subject, "client");
  EXPECT_EQ(grant->role, Role::admin);
  EXPECT_EQ(grant->amr, "local");
  EXPECT_EQ(grant->lifetime, std::chrono::hours(24));
  const Value response = token_response(*grant, {.text = "a.b.c", .jti = "j"});
  EXPECT_EQ(response, (Value{{"access_token", "a.b.c"},
                             {"token_type", "bearer"},
                             {"expires_in", 86400},
                             {"role", "admin"},
                             {"trust", "local"},
                             {"subject", grant->subject}}));
}

TEST(TokenEndpoint, a_lower_role_a_shorter_lifetime_and_scopes_can_be_requested) {
  const auto grant = local({{"node_id", "client"},
                            {"role", "viewer"},
                            {"ttl_seconds", 60},
                            {"scopes", Value::array({"rpc:system/*", "read:cluster"})},
                            {"unknown", 1}});
  ASSERT_TRUE(grant) << grant.error().message();
  EXPECT_EQ(grant->role, Role::viewer);
  EXPECT_EQ(grant->lifetime, std::chrono::seconds(60));
  ASSERT_EQ(grant->scopes.size(), 2U);
  EXPECT_EQ(grant->scopes[0].text, "rpc:system/*");
}

TEST(TokenEndpoint, node_id_is_needed) {
  EXPECT_EQ(problem(local(Value::object())), "invalid_request: node_id required");
  EXPECT_EQ(problem(local({{"node_id", ""}})), "invalid_request: node_id required");
  EXPECT_EQ(problem(local({{"node_id", Value()}})), "invalid_request: node_id required");
  EXPECT_EQ(problem(local(Value::array())),
            "invalid_request: the request body must be a JSON object with node_id, the name to issue the "
            "token for");
}

TEST(TokenEndpoint, all_invalid_members_are_reported_together) {
  const auto grant = local({{"node_id", 7}, {"role", "root"}, {"ttl_seconds", 86401}, {"scopes", "all"}});
  ASSERT_FALSE(grant);
  EXPECT_EQ(grant.error().code(), Errc::invalid_params);
  EXPECT_EQ(grant.error().message(), "4 parameters are wrong: node_id must be a string");
  const Value& errors = grant.error().detail()["errors"];
  ASSERT_EQ(errors.size(), 4U);
  EXPECT_EQ(errors[0]["pointer"], Value("#/node_id"));
  EXPECT_EQ(errors[0]["got"], Value(7));
  EXPECT_EQ(errors[1]["pointer"], Value("#/role"));
  EXPECT_EQ(errors[3]["pointer"], Value("#/ttl_seconds"));
}

TEST(TokenEndpoint, wrong_values_are_invalid_params) {
  const auto code = [](const char* name, Value value) {
    Value body = just_client;
    const auto grant = local(body.set(name, std::move(value)));
    return grant ? std::string("granted") : std::string(errc_name(grant.error().code()));
  };
  for (const Value& invalid : {Value(1), Value(true), Value::object(), Value::array({"a"}),
                               Value(std::string(129, 'a')), Value("a\nb"), Value("service:system@n1")}) {
    EXPECT_EQ(code("node_id", invalid), "invalid_params");
  }
  std::string accents;
  for (int i = 0; i < 128; ++i) accents += "\xC3\xA9";
  EXPECT_EQ(code("node_id", accents), "granted") << "128 characters, not bytes";
  for (const Value& invalid : {Value("none"), Value("Admin"), Value(""), Value(1)})
    EXPECT_EQ(code("role", invalid), "invalid_params");
  for (const Value& invalid :
       {Value(0), Value(-1), Value(86401), Value(1.5), Value("60"), Value(true), Value(INT64_MAX)}) {
    EXPECT_EQ(code("ttl_seconds", invalid), "invalid_params");
  }
  for (const Value& invalid :
       {Value("read:cluster"), Value::array(), Value::array({1}), Value::array({"everything"})}) {
    EXPECT_EQ(code("scopes", invalid), "invalid_params") << "an empty list must not read as the whole role";
  }
  EXPECT_EQ(code("role", Value()), "granted");
  EXPECT_EQ(code("ttl_seconds", 86400), "granted");
}

TEST(TokenEndpoint, without_local_trust_the_failed_condition_is_reported) {
  const TokenCredentials other_credentials{
      .local_trust = fail(Errc::unauthenticated, "a token is needed: X", {{"hint", "X"}})};
  const auto grant = decide_grant(just_client, other_credentials, {}, now);
  ASSERT_FALSE(grant);
  EXPECT_EQ(grant.error().code(), Errc::unauthenticated);
  EXPECT_EQ(grant.error().detail()["hint"], Value("X"));
  EXPECT_FALSE(decide_grant(just_client, TokenCredentials{}, {}, now)) << "no credentials";
  EXPECT_EQ(decide_grant(Value{{"node_id", 7}}, other_credentials, {}, now).error().code(),
            Errc::unauthenticated)
      << "without credentials the body is not validated";
}

TEST(TokenEndpoint, an_invalid_token_is_refused_even_under_local_trust) {
  const Result<CallerPtr> expired = fail(Errc::unauthenticated, "expired 34 s ago");
  const auto grant = decide_grant(just_client, {.bearer = &expired, .local_trust = {}}, {}, now);
  ASSERT_FALSE(grant);
  EXPECT_EQ(grant.error().code(), Errc::unauthenticated);
  EXPECT_EQ(grant.error().detail()["hint"], Value("expired 34 s ago"));
}

TEST(TokenEndpoint, the_configured_maximum_limits_the_lifetime) {
  EXPECT_EQ(local(just_client, std::chrono::hours(1))->lifetime, std::chrono::hours(1));
  EXPECT_EQ(problem(local({{"node_id", "client"}, {"ttl_seconds", 3601}}, std::chrono::hours(1))),
            "forbidden: ttl_seconds is more than auth.token_ttl, 3600 s");
}

TEST(TokenEndpoint, an_admin_gets_tokens_for_anybody) {
  const auto grant = with_token(holder(Role::admin), {{"node_id", "bob"}, {"role", "operator"}});
  ASSERT_TRUE(grant);
  EXPECT_EQ(grant->subject, "bob");
  EXPECT_EQ(grant->role, Role::operator_);
  EXPECT_EQ(grant->amr, "token");
  EXPECT_EQ(with_token(holder(Role::admin), {{"node_id", "n1"}, {"role", "node"}})->role, Role::node);
  EXPECT_EQ(with_token(holder(Role::admin), {{"node_id", "bob"}})->role, Role::admin);
}

TEST(TokenEndpoint, other_callers_get_tokens_only_for_themselves_and_up_to_their_role) {
  EXPECT_EQ(with_token(holder(Role::operator_), {{"node_id", "alice"}})->role, Role::operator_);
  EXPECT_EQ(with_token(holder(Role::operator_), {{"node_id", "alice"}, {"role", "viewer"}})->role,
            Role::viewer);
  EXPECT_EQ(with_token(holder(Role::node), {{"node_id", "alice"}})->role, Role::node);
  EXPECT_EQ(problem(with_token(holder(Role::operator_), {{"node_id", "bob"}})),
            "forbidden: only an admin can get tokens for another subject (user name); request the token for "
            "your own name");
  EXPECT_EQ(problem(with_token(holder(Role::viewer), {{"node_id", "alice"}, {"role", "operator"}})),
            "forbidden: role operator exceeds the token's role viewer");
  EXPECT_EQ(problem(with_token(holder(Role::operator_), {{"node_id", "alice"}, {"role", "node"}})),
            "forbidden: role node exceeds the token's role operator");
  EXPECT_EQ(problem(with_token(holder(Role::node), {{"node_id", "alice"}, {"role", "viewer"}})),
            "forbidden: role viewer exceeds the token's role node");
}

TEST(TokenEndpoint, scopes_are_inherited_and_only_narrowed) {
  const CallerPtr scoped = holder(Role::admin, {{"rpc:system/*"}});
  const auto inherited = with_token(scoped, {{"node_id", "alice"}});
  ASSERT_TRUE(inherited);
  ASSERT_EQ(inherited->scopes.size(), 1U) << "a token with scopes must not yield one without";
  EXPECT_TRUE(with_token(scoped, {{"node_id", "alice"}, {"scopes", Value::array({"rpc:system/ping"})}}));
  EXPECT_EQ(problem(with_token(scoped, {{"node_id", "alice"}, {"scopes", Value::array({"rpc:*"})}})),
            "forbidden: scope rpc:* is not covered by the token's scopes");
  EXPECT_EQ(problem(with_token(scoped, {{"node_id", "bob"}})),
            "forbidden: only an admin can get tokens for another subject (user name); request the token for "
            "your own name")
      << "an admin with scopes is no full admin";
}

TEST(TokenEndpoint, on_a_network_a_token_neither_lives_on_nor_changes_its_name) {
  const Result<CallerPtr> bearer = holder(Role::admin);
  TokenCredentials credentials;
  credentials.bearer = &bearer;
  const TokenPolicy policy{std::chrono::hours(1), true};
  const WallTime late = (*bearer)->expires - std::chrono::minutes(5);
  const auto grant = decide_grant({{"node_id", "ghost"}}, credentials, policy, late);
  ASSERT_TRUE(grant) << grant.error().message();
  EXPECT_EQ(grant->subject, "alice");
  EXPECT_EQ(grant->lifetime, std::chrono::minutes(5));
}

TEST(TokenEndpoint, a_derived_token_does_not_outlive_the_original) {
  const CallerPtr short_lived = holder(Role::viewer, {}, std::chrono::seconds(100));
  EXPECT_EQ(with_token(short_lived, {{"node_id", "alice"}})->lifetime, std::chrono::seconds(100));
  EXPECT_EQ(with_token(short_lived, {{"node_id", "alice"}, {"ttl_seconds", 100}})->lifetime,
            std::chrono::seconds(100));
  EXPECT_EQ(problem(with_token(short_lived, {{"node_id", "alice"}, {"ttl_seconds", 101}})),
            "forbidden: the new token would outlive the token that authorizes this request");
  EXPECT_FALSE(with_token(holder(Role::viewer, {}, std::chrono::seconds(-10)), {{"node_id", "alice"}}));
}

/// An administrator whose login ends in an hour: with her login key, or with a token that she got for it.
std::vector<CallerPtr> sso_administrators() {
  Caller login = *holder(Role::admin, {}, std::chrono::hours(1)), token = login;
  login.amr = sso_amr;
  token.amr = "token";
  token.credential = TokenOrigin{.subject = token.subject, .id = "first", .login_ends = login.expires};
  return {std::make_shared<const Caller>(login), std::make_shared<const Caller>(token)};
}

TEST(TokenEndpoint, no_token_of_an_administrator_outlives_her_single_sign_on) {
  for (const CallerPtr& caller : sso_administrators()) {
    const auto grant = with_token(caller, {{"node_id", "alice"}, {"role", "viewer"}});
    ASSERT_TRUE(grant) << problem(grant);
    EXPECT_EQ(grant->lifetime, std::chrono::hours(1));
    EXPECT_EQ(grant->login_ends, caller->expires);
    EXPECT_EQ(token_response(*grant, {})["login_expires_at"], Value(rfc3339(caller->expires)));
    EXPECT_TRUE(problem(with_token(caller, {{"node_id", "alice"}, {"ttl_seconds", 3601}}))
                    .starts_with("forbidden: the new token would outlive"));
  }
}

TEST(TokenEndpoint, a_short_token_still_names_the_end_of_the_login) {
  for (const CallerPtr& caller : sso_administrators()) {
    const auto grant = with_token(caller, {{"node_id", "alice"}, {"ttl_seconds", 60}});
    EXPECT_EQ(grant.value().lifetime, std::chrono::seconds(60));
    EXPECT_EQ(grant->login_ends, caller->expires);
  }
}

TEST(TokenEndpoint, single_sign_on_gives_no_token_for_another_name) {
  for (const CallerPtr& caller : sso_administrators()) {
    const auto grant = with_token(caller, just_client);
    EXPECT_TRUE(!grant || grant->subject == "alice");
  }
}

}  // namespace
}  // namespace p2p
