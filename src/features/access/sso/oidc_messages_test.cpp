#include "access/sso/oidc_messages.hpp"

#include <gtest/gtest.h>
#include <p2p/detail/base64.hpp>

namespace p2p {
namespace {

struct OidcMessages : testing::Test {
  static constexpr std::int64_t now = 1'766'000'000;
  SsoProvider provider{.issuer = "https://id.example.com", .client_id = "p2p"};
  /// The verifier is that of RFC 7636, appendix B.
  const OidcAttempt attempt{"S", "N", "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk",
                            "http://127.0.0.1:8019/callback"};

  static Value overlaid(Value object, std::string_view changes) {
    const Value members = Value::from_json(changes);
    for (const auto& [name, value] : members.as_object()) object.set(name, value);
    return object;
  }
  [[nodiscard]] Result<OidcEndpoints> discovered(std::string_view changes = "{}") const {
    const Value document{{"issuer", provider.issuer},
                         {"authorization_endpoint", provider.issuer + "/auth"},
                         {"token_endpoint", provider.issuer + "/token"},
                         {"jwks_uri", "https://keys.example.com/jwks"}};
    return OidcEndpoints::read(overlaid(document, changes), provider);
  }
  [[nodiscard]] Value claims(std::string_view changes = "{}") const {
    return overlaid({{"iss", provider.issuer},
                     {"aud", "p2p"},
                     {"sub", "1"},
                     {"nonce", "N"},
                     {"iat", now},
                     {"exp", now + 60},
                     {"email", "Alice@Example.com"},
                     {"email_verified", true}},
                    changes);
  }
  [[nodiscard]] std::string fault_of(std::string_view changes, std::int64_t later = 0) const {
    const Result<void> checked =
        check_id_claims(claims(changes), provider, "N", WallTime(std::chrono::seconds(now + later)));
    return checked ? "none" : checked.error().message();
  }
  [[nodiscard]] std::string name_in(const Value& all) const {
    return read_identity(all, provider).value().name.value_or("refused");
  }
};

TEST_F(OidcMessages, the_discovery_document_is_below_the_issuer_with_or_without_a_final_slash) {
  for (const char* issuer : {"https://id.example.com/realm", "https://id.example.com/realm/"})
    EXPECT_EQ(discovery_url({.issuer = issuer}).value().target, "/realm/.well-known/openid-configuration");
}

TEST_F(OidcMessages, a_discovery_document_with_another_issuer_or_an_unsafe_endpoint_is_refused) {
  EXPECT_EQ(discovered().value().keys.server.host, "keys.example.com");
  for (const char* changes :
       {R"({"issuer": "https://id.example.com/"})", R"({"issuer": null})", R"({"jwks_uri": null})",
        R"({"token_endpoint": 1})", R"({"token_endpoint": "http://id.example.com/token"})",
        R"({"jwks_uri": "http://127.0.0.1:8001/"})", R"({"userinfo_endpoint": "http://localhost/"})",
        R"({"authorization_endpoint": "javascript:void"})"})
    EXPECT_FALSE(discovered(changes)) << changes;
}

TEST_F(OidcMessages, the_authorization_address_has_the_challenge_and_no_secret) {
  provider.client_secret = "hunter2";
  const OidcEndpoints endpoints =
      discovered(R"({"authorization_endpoint": "https://id.example.com/auth?p=1"})").value();
  EXPECT_EQ(
      authorization_url(provider, endpoints, attempt),
      "https://id.example.com/auth?p=1&response_type=code&client_id=p2p"
      "&redirect_uri=http%3A%2F%2F127.0.0.1%3A8019%2Fcallback&scope=openid%20email%20profile&state=S&nonce=N"
      "&code_challenge=E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM&code_challenge_method=S256");
}

TEST_F(OidcMessages, only_scopes_that_are_offered_or_configured_are_requested) {
  const OidcEndpoints endpoints =
      discovered(R"({"scopes_supported": ["openid", "email", "groups"]})").value();
  EXPECT_TRUE(authorization_url(provider, endpoints, attempt).contains("&scope=openid%20email%20groups&"));
  provider.scopes = {"email", "roles"};
  EXPECT_TRUE(authorization_url(provider, endpoints, attempt).contains("&scope=openid%20email%20roles&"));
}

TEST_F(OidcMessages, the_client_authenticates_in_one_way_that_the_provider_supports) {
  const auto request = [this](std::string_view changes) {
    return token_request(provider, discovered(changes).value(), attempt, "a&b");
  };
  EXPECT_TRUE(request("{}").body->starts_with("grant_type=authorization_code&code=a%26b&"));
  EXPECT_TRUE(request("{}").body->ends_with("&code_verifier=" + attempt.verifier + "&client_id=p2p"));
  provider.client_secret = "a:b+c";
  EXPECT_TRUE(
      request("{}").headers.contains("Authorization: Basic " + detail::to_base64("p2p:a%3Ab%2Bc") + "\r\n"));
  EXPECT_FALSE(request("{}").body->contains("client_secret"));
  const OutsideRequest posted =
      request(R"({"token_endpoint_auth_methods_supported": ["client_secret_post"]})");
  EXPECT_TRUE(posted.body->ends_with("&client_id=p2p&client_secret=a%3Ab%2Bc"));
  EXPECT_FALSE(posted.headers.contains("Authorization"));
}

TEST_F(OidcMessages, each_wrong_claim_is_named) {
  for (const char* changes :
       {"{}", R"({"aud": ["p2p"]})", R"({"aud": ["x", "p2p"], "azp": "p2p"})", R"({"exp": 1.8e9})"})
    EXPECT_EQ(fault_of(changes), "none") << changes;
  const std::vector<std::pair<const char*, const char*>> cases{
      {R"({"iss": "https://id.example.com/"})", "issuer"},
      {R"({"aud": "p2p2"})", "audience"},
      {R"({"aud": []})", "audience"},
      {R"({"aud": null, "azp": "p2p"})", "audience"},
      {R"({"aud": ["x", "p2p"]})", "azp"},
      {R"({"azp": "x"})", "azp"},
      {R"({"nonce": "M"})", "nonce"},
      {R"({"nonce": null})", "nonce"},
      {R"({"sub": ""})", "sub"},
      {R"({"sub": 1})", "sub"},
      {R"({"sub": "a\nb"})", "sub"},
      {R"({"exp": null})", "times"},
      {R"({"iat": "1"})", "times"},
      {R"({"nbf": 1e300})", "not valid yet"}};
  for (const auto& [changes, word] : cases) EXPECT_TRUE(fault_of(changes).contains(word)) << changes;
}

TEST_F(OidcMessages, the_clocks_may_differ_by_two_minutes) {
  EXPECT_EQ(fault_of("{}", 180), "none");
  EXPECT_TRUE(fault_of("{}", 181).contains("has expired"));
  EXPECT_EQ(fault_of("{}", -120), "none");
  EXPECT_TRUE(fault_of("{}", -121).contains("not valid yet"));
}

TEST_F(OidcMessages, an_address_is_a_name_only_if_it_is_verified) {
  EXPECT_EQ(name_in(claims()), "alice@example.com");
  EXPECT_EQ(name_in(claims(R"({"email_verified": "true"})")), "alice@example.com");
  for (const char* changes : {R"({"email_verified": false})", R"({"email_verified": "false"})",
                              R"({"email_verified": null})", R"({"email": null})", R"({"email": ["a"]})"})
    EXPECT_EQ(name_in(claims(changes)), "refused") << changes;
  provider.name_claim = "upn";
  EXPECT_EQ(name_in(claims(R"({"email_verified": null, "upn": "Alice"})")), "alice");
}

TEST_F(OidcMessages, user_info_adds_claims_of_the_same_person_and_replaces_none) {
  Value all = claims();
  EXPECT_FALSE(is_self_contained(all, provider));
  for (const char* other : {R"({"sub": "2", "groups": ["root"]})", R"({"groups": ["root"]})", "[]"})
    EXPECT_FALSE(add_user_info(all, Value::from_json(other))) << other;
  ASSERT_TRUE(
      add_user_info(all, Value::from_json(R"({"sub": "1", "email": "eve@example.com", "groups": ["ops"]})")));
  EXPECT_EQ(name_in(all), "alice@example.com");
  EXPECT_EQ(read_identity(all, provider).value().groups, std::vector<std::string>{"ops"});
  EXPECT_TRUE(is_self_contained(all, provider));
}

TEST_F(OidcMessages, a_verification_counts_only_for_the_address_that_it_came_with) {
  const auto name_with = [this](std::string_view changes, std::string_view user_info) {
    Value all = claims(changes);
    EXPECT_TRUE(add_user_info(all, overlaid({{"sub", "1"}}, user_info)));
    return name_in(all);
  };
  const char* const unverified = R"({"email_verified": null})";
  EXPECT_EQ(name_with(unverified, R"({"email": "Alice@Example.com", "email_verified": true})"),
            "alice@example.com");
  EXPECT_EQ(name_with(unverified, R"({"email": "eve@example.com", "email_verified": true})"), "refused");
  EXPECT_EQ(name_with(R"({"email": null})", R"({"email": "eve@example.com"})"), "refused");
}

TEST_F(OidcMessages, groups_may_be_one_text_numbers_or_a_nested_list) {
  const auto groups = [this](const char* claim, std::string_view changes) {
    provider.groups_claim = claim;
    return read_identity(claims(changes), provider).value().groups;
  };
  const std::vector<std::string> ops{"ops"};
  EXPECT_EQ(groups("groups", R"({"groups": "ops"})"), ops);
  EXPECT_EQ(groups("groups", R"({"groups": [7]})"), std::vector<std::string>{"7"});
  EXPECT_EQ(groups("realm_access.roles", R"({"realm_access": {"roles": ["ops"]}})"), ops);
  EXPECT_EQ(groups("https://example.com/groups", R"({"https://example.com/groups": ["ops"]})"), ops);
  EXPECT_TRUE(groups("email.x.", "{}").empty());
}

TEST_F(OidcMessages, the_keys_of_an_object_are_groups_unless_their_value_denies_it) {
  const Value sent =
      claims(R"({"groups": {"ops": {"28": "example.com"}, "dev": true, "root": false, "dba": null}})");
  EXPECT_EQ(read_identity(sent, provider).value().groups, (std::vector<std::string>{"ops", "dev"}));
}

TEST_F(OidcMessages, an_object_with_too_many_keys_is_refused_and_not_cut) {
  Value many = Value::object();
  for (std::size_t i = 0; i < AccessTable::max_users; ++i) many.set(std::to_string(i), true);
  EXPECT_EQ(read_identity(claims().set("groups", many), provider).value().groups.size(),
            AccessTable::max_users);
  many.set("one more", true);
  EXPECT_TRUE(
      read_identity(claims().set("groups", many), provider).error().message().contains("has 2001 keys"));
}

TEST_F(OidcMessages, only_google_may_leave_the_scheme_out_of_its_issuer) {
  const char* const sent = R"({"iss": "accounts.google.com"})";
  EXPECT_NE(fault_of(sent), "none");
  provider.issuer = "https://accounts.google.com";
  EXPECT_EQ(fault_of(sent), "none");
}

TEST_F(OidcMessages, groups_that_are_left_out_or_malformed_are_not_taken_for_none) {
  for (const char* changes : {R"({"_claim_names": {"groups": "src1"}})", R"({"hasgroups": true})"})
    EXPECT_TRUE(read_identity(claims(changes), provider)
                    .error()
                    .detail()["hint"]
                    .as_string()
                    .contains("group filter"));
  EXPECT_FALSE(read_identity(claims(R"({"groups": [{"name": "ops"}]})"), provider));
}

TEST_F(OidcMessages, a_text_of_the_provider_is_quoted_short_and_without_control_characters) {
  EXPECT_EQ(quoted_from_provider("a\x1B[2J\n\"b\""), "'a?[2J?'b''");
  EXPECT_LT(quoted_from_provider(std::string(10'000, 'x')).size(), 310U);
}

}  // namespace
}  // namespace p2p
