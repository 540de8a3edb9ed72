#include "access/sso/oidc_messages.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <p2p/detail/base64.hpp>

#include "auth/jwt_parts.hpp"
#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/percent_encoding.hpp"

namespace p2p {
namespace {

/// Far more than 200 groups need. Each login that is being finished may hold that much.
constexpr std::size_t max_provider_response = std::size_t{1} << 20;
/// The three requests that finish a login must fit into the time for which clients wait.
constexpr std::chrono::seconds provider_timeout{6};
constexpr std::chrono::seconds provider_clock_leeway{120};
/// Of an object of groups. No cluster can name more groups than this.
constexpr std::size_t max_group_keys = AccessTable::max_users;

bool lists(const Value& list, std::string_view word) {
  return list.is_array() && std::ranges::count(list.as_array(), Value(word)) > 0;
}

std::unexpected<Error> unusable_discovery(const std::string& why) {
  return fail(Errc::unavailable, "the provider's discovery document " + why);
}

Result<ProviderUrl> endpoint_in(const Value& document, const char* name, const SsoProvider& provider) {
  if (!document[name].is_string()) return unusable_discovery(fmt::format("lacks {}", name));
  Result<ProviderUrl> url = ProviderUrl::parse(document[name].as_string());
  if (!url) return unusable_discovery(fmt::format("has an unusable {}: {}", name, url.error().message()));
  // A provider elsewhere must not direct requests to this machine's own ports.
  if (!url->is_https && lower_case(provider.issuer).starts_with("https:"))
    return unusable_discovery(fmt::format("has an unusable {}: it must begin with https://", name));
  return url;
}

std::string form_of(std::initializer_list<std::pair<std::string_view, std::string_view>> members) {
  std::string form;
  for (const auto& [name, value] : members)
    form += fmt::format("{}{}={}", form.empty() ? "" : "&", name, percent_encoded(value));
  return form;
}

/// A name with dots is first taken as it is, as in https://example.com/groups, and then as a path: realm_access.roles.
const Value& claim_named(const Value& claims, std::string_view name) {
  const Value* at = &claims;
  for (std::size_t dot = name.find('.'); (*at)[name].is_null() && dot != std::string_view::npos;
       dot = name.find('.')) {
    at = &(*at)[name.substr(0, dot)];
    name.remove_prefix(dot + 1);
  }
  return (*at)[name];
}

std::optional<double> time_claim(const Value& claim) {
  const bool is_number = claim.kind() == Value::Kind::integer || claim.kind() == Value::Kind::real;
  return is_number ? std::optional(claim.as_double()) : std::nullopt;
}

Result<void> check_id_times(const Value& claims, WallTime now) {
  const std::optional<double> expires = time_claim(claims["exp"]), issued = time_claim(claims["iat"]);
  const std::optional<double> begins = claims["nbf"].is_null() ? issued : time_claim(claims["nbf"]);
  if (!expires || !issued || !begins) return refused_token("lacks valid times");
  const double today = seconds(now.time_since_epoch()), leeway = seconds(provider_clock_leeway);
  if (*expires + leeway < today)
    return refused_token("has expired; check the clocks of the coordinator and the provider");
  if (std::max(*issued, *begins) - leeway > today)
    return refused_token("is not valid yet; check the clocks of the coordinator and the provider");
  return {};
}

std::unexpected<Error> unusable_claim(const std::string& text, const char* hint) {
  return fail(Errc::forbidden, text, Value{{"reason", "claims"}, {"hint", hint}});
}

Result<std::string> name_in_claims(const Value& claims, const SsoProvider& provider) {
  const Value& name = claim_named(claims, provider.name_claim);
  if (!name.is_string() || !is_subject(name.as_string()) ||
      name.as_string().size() > SsoAccount::max_claim_value)
    return unusable_claim("the provider has sent no usable claim " + provider.name_claim,
                          "add --dry-run to 'p2p_admin login' to see the claims; an administrator can choose "
                          "another with 'p2p_admin sso set --name-claim CLAIM'");
  const Value& is_verified = claims["email_verified"];
  if (provider.name_claim == "email" && is_verified.is_null())
    return unusable_claim(
        "the provider does not say whether your e-mail address is verified",
        "an administrator can choose another claim, but only one that users cannot change; for Microsoft "
        "Entra, which never says it: p2p_admin sso set --name-claim preferred_username");
  if (provider.name_claim == "email" && is_verified != Value(true) && is_verified != Value("true"))
    return unusable_claim(
        "your e-mail address is not verified",
        "verify it at the provider; or an administrator can choose another claim with --name-claim");
  return lower_case(name.as_string());
}

/// Zitadel sends {"ops": {"ID": "DOMAIN"}}. A key whose value is false or null denies the membership.
Result<std::vector<std::string>> keys_as_groups(const Object& members, const std::string& claim) {
  if (members.size() > max_group_keys)
    return unusable_claim(
        fmt::format("the claim {} has {} keys, and at most {} are read as groups", claim, members.size(),
                    max_group_keys),
        "an administrator must let the provider send only the groups that the cluster uses");
  std::vector<std::string> groups;
  for (const auto& [name, value] : members)
    if (!value.is_null() && value != Value(false)) groups.push_back(name);
  return groups;
}

Result<std::vector<std::string>> groups_in_claims(const Value& claims, const SsoProvider& provider) {
  const Value& claim = claim_named(claims, provider.groups_claim);
  if (claim.is_null() && (!claims["_claim_names"][provider.groups_claim].is_null() ||
                          (provider.groups_claim == "groups" && claims["hasgroups"] == Value(true))))
    return unusable_claim("the provider has left your groups out of the token, because you have too many",
                          "an administrator must set a group filter at the provider; in Microsoft Entra, "
                          "send only the groups assigned to the application");
  if (claim.is_null()) return {};
  if (claim.is_object()) return keys_as_groups(claim.as_object(), provider.groups_claim);
  std::vector<std::string> groups;
  for (const Value& group : claim.is_array() ? claim.as_array() : Array{claim}) {
    if (!group.is_string() && group.kind() != Value::Kind::integer)
      return unusable_claim("the claim " + provider.groups_claim + " is not a list of names",
                            "an administrator can let the provider send a flat list, or choose another claim "
                            "with 'p2p_admin sso set --groups-claim CLAIM'");
    groups.push_back(group.is_string() ? group.as_string() : std::to_string(group.as_int()));
  }
  return groups;
}

}  // namespace

std::unexpected<Error> refused_token(const std::string& why) {
  return fail(Errc::unauthenticated, "the provider's ID token " + why, Value{{"reason", "id_token"}});
}

std::string quoted_from_provider(const Value& value) {
  constexpr std::size_t max_quoted = 300;
  std::string text = value.is_string() ? value.as_string() : json::dump(value);
  if (text.size() > max_quoted) text = text.substr(0, max_quoted) + "...";
  std::ranges::replace_if(text, [](char c) { return c < ' ' || c > '~' || c == '\\'; }, '?');
  std::ranges::replace(text, '"', '\'');
  return '\'' + text + '\'';
}

Result<OidcEndpoints> OidcEndpoints::read(const Value& document, const SsoProvider& provider) {
  if (document["issuer"] != Value(provider.issuer))
    return unusable_discovery("names the issuer " + quoted_from_provider(document["issuer"]) +
                              "; --issuer must be exactly that");
  const Result<ProviderUrl> authorization = endpoint_in(document, "authorization_endpoint", provider);
  const Result<ProviderUrl> token =
      authorization ? endpoint_in(document, "token_endpoint", provider) : authorization;
  const Result<ProviderUrl> keys = token ? endpoint_in(document, "jwks_uri", provider) : token;
  if (!keys) return fail(keys.error());
  OidcEndpoints endpoints{authorization->origin() + authorization->target, *token, *keys};
  if (!document["userinfo_endpoint"].is_null()) {
    const Result<ProviderUrl> user_info = endpoint_in(document, "userinfo_endpoint", provider);
    if (!user_info) return fail(user_info.error());
    endpoints.user_info = *user_info;
  }
  if (const Value& scopes = document["scopes_supported"]; scopes.is_array())
    for (const Value& scope : scopes.as_array())
      if (scope.is_string()) endpoints.scopes.push_back(scope.as_string());
  const Value& methods = document["token_endpoint_auth_methods_supported"];
  endpoints.takes_secret_in_form =
      lists(methods, "client_secret_post") && !lists(methods, "client_secret_basic");
  return endpoints;
}

Result<ProviderUrl> discovery_url(const SsoProvider& provider) {
  return ProviderUrl::parse(provider.issuer + (provider.issuer.ends_with('/') ? "" : "/") +
                            ".well-known/openid-configuration");
}

/// Some providers refuse a scope that they do not know.
std::string scope_text(const SsoProvider& provider, const OidcEndpoints& endpoints) {
  const auto is_offered = [&](const char* scope) { return std::ranges::count(endpoints.scopes, scope) > 0; };
  std::vector<std::string> scopes{"openid"};
  for (const char* standard : {"email", "profile"})
    if (endpoints.scopes.empty() || is_offered(standard)) scopes.emplace_back(standard);
  if (provider.scopes.empty() && is_offered("groups")) scopes.emplace_back("groups");
  for (const std::string& scope : provider.scopes)
    if (std::ranges::count(scopes, scope) == 0) scopes.push_back(scope);
  return fmt::format("{}", fmt::join(scopes, " "));
}

std::string authorization_url(const SsoProvider& provider, const OidcEndpoints& endpoints,
                              const OidcAttempt& attempt) {
  return endpoints.authorization + (endpoints.authorization.contains('?') ? '&' : '?') +
         form_of({{"response_type", "code"},
                  {"client_id", provider.client_id},
                  {"redirect_uri", attempt.redirect_uri},
                  {"scope", scope_text(provider, endpoints)},
                  {"state", attempt.state},
                  {"nonce", attempt.nonce},
                  {"code_challenge", base64url(as_text(sha256(attempt.verifier)))},
                  {"code_challenge_method", "S256"}});
}

OutsideRequest provider_request(const SsoProvider& provider, const ProviderUrl& url) {
  return {.server = url.server,
          .is_https = url.is_https,
          .target = url.target,
          .headers = "Accept: application/json\r\nUser-Agent: p2p_admin\r\n",
          .ca = provider.ca,
          .timeout = provider_timeout,
          .max_body = max_provider_response};
}

OutsideRequest token_request(const SsoProvider& provider, const OidcEndpoints& endpoints,
                             const OidcAttempt& attempt, std::string_view code) {
  OutsideRequest request = provider_request(provider, endpoints.token);
  request.headers += "Content-Type: application/x-www-form-urlencoded\r\n";
  std::string form = form_of({{"grant_type", "authorization_code"},
                              {"code", code},
                              {"redirect_uri", attempt.redirect_uri},
                              {"code_verifier", attempt.verifier}});
  if (provider.client_secret.empty())
    form += '&' + form_of({{"client_id", provider.client_id}});
  else if (endpoints.takes_secret_in_form)
    form += '&' + form_of({{"client_id", provider.client_id}, {"client_secret", provider.client_secret}});
  else  // RFC 6749, section 2.3.1
    request.headers += "Authorization: Basic " +
                       detail::to_base64(percent_encoded(provider.client_id) + ':' +
                                         percent_encoded(provider.client_secret)) +
                       "\r\n";
  request.body = std::move(form);
  return request;
}

Result<void> check_id_claims(const Value& claims, const SsoProvider& provider, std::string_view nonce,
                             WallTime now) {
  const Value client(provider.client_id);
  const Value &audience = claims["aud"], &party = claims["azp"];
  // Google documents both spellings.
  const bool is_short_google =
      provider.issuer == "https://accounts.google.com" && claims["iss"] == Value("accounts.google.com");
  if (claims["iss"] != Value(provider.issuer) && !is_short_google) return refused_token("has another issuer");
  if (audience != client && !lists(audience, provider.client_id))
    return refused_token("has another audience");
  if (party != client && (!party.is_null() || (audience.is_array() && audience.size() > 1)))
    return refused_token("was issued to another client (azp)");
  if (!claims["nonce"].is_string() || !equal_in_constant_time(claims["nonce"].as_string(), nonce))
    return refused_token("has a wrong nonce, so it belongs to another login");
  if (!claims["sub"].is_string() || !is_subject(claims["sub"].as_string()))
    return refused_token("has no valid sub");
  return check_id_times(claims, now);
}

bool is_self_contained(const Value& claims, const SsoProvider& provider) {
  return name_in_claims(claims, provider) && !claim_named(claims, provider.groups_claim).is_null();
}

Result<void> add_user_info(Value& claims, const Value& user_info) {
  if (!user_info.is_object() || user_info["sub"] != claims["sub"])
    return fail(Errc::unauthenticated, "the provider's UserInfo has another sub than its ID token",
                Value{{"reason", "id_token"}});
  // A verification counts only for the address that it came with.
  const bool has_other_address = !claims["email"].is_null() && claims["email"] != user_info["email"];
  if (claims["email"].is_null()) claims.set("email_verified", user_info["email_verified"]);
  for (const auto& [name, value] : user_info.as_object())
    if (claims[name].is_null() && !(name == "email_verified" && has_other_address)) claims.set(name, value);
  return {};
}

Result<SsoIdentity> read_identity(const Value& claims, const SsoProvider& provider) {
  Result<std::vector<std::string>> groups = groups_in_claims(claims, provider);
  if (!groups) return fail(groups.error());
  return SsoIdentity{identity_of(provider.issuer, claims["sub"].as_string()),
                     name_in_claims(claims, provider), *std::move(groups)};
}

}  // namespace p2p
