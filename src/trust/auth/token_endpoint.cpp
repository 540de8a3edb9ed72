#include "auth/token_endpoint.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "auth/jwt_parts.hpp"
#include "auth/scopes.hpp"

namespace p2p {
namespace {

constexpr std::size_t node_id_limit = 128, scopes_limit = 64, shown_limit = 64;
constexpr std::int64_t longest_ttl = 24 * 3600;

/// The members of the request body; absent ones request the default.
struct TokenRequest {
  std::string subject;
  std::optional<Role> role;
  std::vector<Scope> scopes;
  std::optional<std::chrono::seconds> lifetime;
};

std::size_t count_characters(std::string_view utf8) {
  return static_cast<std::size_t>(
      std::ranges::count_if(utf8, [](char c) { return (static_cast<unsigned char>(c) & 0xC0U) != 0x80U; }));
}

Value value_preview(const Value& value) {
  if (value.is_string() && value.as_string().size() > shown_limit) {
    std::size_t end = shown_limit;  // not inside a character
    while (end > 0 && (static_cast<unsigned char>(value.as_string()[end]) & 0xC0U) == 0x80U) --end;
    return value.as_string().substr(0, end);
  }
  return value.is_array() || value.is_object() ? Value(kind_name(value.kind())) : value;
}

/// Collects every error in the body, so that the client sees all at once.
class ValidationErrors {
 public:
  void add(std::string_view member, std::string_view what, const Value& value) {
    errors_.push_back(
        Value{{"pointer", "#/" + std::string(member)}, {"detail", what}, {"got", value_preview(value)}});
  }
  [[nodiscard]] bool none() const noexcept { return errors_.empty(); }
  [[nodiscard]] std::unexpected<Error> error() && {
    const std::string summary = errors_.size() == 1
                                    ? "1 parameter is wrong"
                                    : std::to_string(errors_.size()) + " parameters are wrong";
    const std::string first =
        errors_.front()["pointer"].as_string().substr(2) + " " + errors_.front()["detail"].as_string();
    return fail(Errc::invalid_params, summary + ": " + first, Value{{"errors", std::move(errors_)}});
  }

 private:
  Array errors_;
};

void read_subject(const Value& value, TokenRequest& request, ValidationErrors& problems) {
  if (!value.is_string()) return problems.add("node_id", "must be a string", value);
  request.subject = value.as_string();
  if (count_characters(request.subject) > node_id_limit) {
    problems.add("node_id", "must be 1 to 128 characters long", value);
  } else if (!is_subject(request.subject)) {
    problems.add("node_id", "must not contain control characters", value);
  } else if (request.subject.starts_with("service:")) {
    problems.add("node_id", "must not start with 'service:', which is reserved for services", value);
  }
}

void read_role(const Value& value, TokenRequest& request, ValidationErrors& problems) {
  if (value.is_null()) return;
  request.role = value.is_string() ? role_of(value.as_string()) : Role::none;
  if (request.role == Role::none) problems.add("role", "must be viewer, operator, admin or node", value);
}

void read_scopes(const Value& value, TokenRequest& request, ValidationErrors& problems) {
  if (value.is_null()) return;
  if (!value.is_array() || value.size() == 0 || value.size() > scopes_limit) {
    return problems.add("scopes",
                        "must be a list of 1 to 64 scopes (omit it to allow everything that the role allows)",
                        value);
  }
  for (const Value& item : value.as_array()) {
    if (!item.is_string() || !is_scope(item.as_string())) {
      return problems.add("scopes",
                          "must each have the form rpc:SERVICE/METHOD, read:NAME or admin:NAME, such as "
                          "rpc:system/* or read:cluster",
                          item);
    }
    request.scopes.push_back({item.as_string()});
  }
}

void read_lifetime(const Value& value, TokenRequest& request, ValidationErrors& problems) {
  if (value.is_null()) return;
  if (value.kind() != Value::Kind::integer || value.as_int() < 1 || value.as_int() > longest_ttl) {
    return problems.add("ttl_seconds", "must be a whole number from 1 to 86400", value);
  }
  request.lifetime = std::chrono::seconds(value.as_int());
}

/// `subject`: of who logs in; the body need not repeat it.
Result<TokenRequest> read_body(const Value& body, std::string_view subject) {
  if (!body.is_object())
    return fail(Errc::invalid_request,
                "the request body must be a JSON object with node_id, the name to issue the token for");
  const Value& name = body["node_id"];
  const bool is_missing = name.is_null() || (name.is_string() && name.as_string().empty());
  if (is_missing && subject.empty()) return fail(Errc::invalid_request, "node_id required");
  TokenRequest request;
  ValidationErrors problems;
  read_subject(is_missing ? Value(subject) : name, request, problems);
  read_role(body["role"], request, problems);
  read_scopes(body["scopes"], request, problems);
  read_lifetime(body["ttl_seconds"], request, problems);
  if (!problems.none()) return std::move(problems).error();
  return request;
}

std::unexpected<Error> forbidden(std::string what) { return fail(Errc::forbidden, std::move(what)); }

/// Whether a caller with role `held` may request a token with role `wanted`. An admin without scopes may
/// grant every role.
bool may_grant(Role held, Role wanted) {
  return held == wanted || held == Role::admin || covers(held, wanted);
}

/// A token with at most the permissions of the caller's own, for the same subject.
Result<TokenGrant> narrow_grant(TokenGrant grant, const TokenRequest& request, const Caller& caller,
                                WallTime now) {
  if (grant.subject != caller.subject)
    return forbidden(
        "only an admin can get tokens for another subject (user name); request the token for your own name");
  if (!may_grant(caller.role, grant.role)) {
    return forbidden("role " + std::string(role_name(grant.role)) + " exceeds the token's role " +
                     std::string(role_name(caller.role)));
  }
  if (!caller.scopes.empty()) {
    if (request.scopes.empty()) grant.scopes = caller.scopes;
    for (const Scope& scope : grant.scopes) {
      if (!is_within(scope, caller.scopes))
        return forbidden("scope " + scope.text + " is not covered by the token's scopes");
    }
  }
  const auto remaining = std::chrono::floor<std::chrono::seconds>(caller.expires - now);
  if (request.lifetime && *request.lifetime > remaining)
    return fail(Errc::forbidden,
                std::string("the new token would outlive ") +
                    (caller.amr == sso_amr ? "your login" : "the token that authorizes this request"),
                Value{{"hint", "request at most " + std::to_string(remaining.count()) +
                                   " s, or omit ttl_seconds to get the longest possible lifetime"}});
  grant.lifetime = std::min(grant.lifetime, remaining);
  if (grant.lifetime.count() < 1)
    return fail(
        Errc::unauthenticated,
        "the token that authorizes this request is about to expire; repeat the request with a newer token");
  return grant;
}

Result<TokenGrant> grant_for_caller(TokenGrant grant, const TokenRequest& request, const Caller& caller,
                                    const TokenPolicy& policy, WallTime now) {
  // On a network everyone stays who they are: a removed user must not go on under another name.
  if (is_login(caller) || policy.tokens_only_narrow) grant.subject = caller.subject;
  if (policy.tokens_only_narrow && caller.credential) {  // revoking that token ends this one
    grant.ancestors = caller.credential->ancestors;
    grant.ancestors.push_back(caller.credential->id);
    if (grant.ancestors.size() > TokenOrigin::max_ancestors)
      return forbidden(
          "token: at most " + std::to_string(TokenOrigin::max_ancestors) +
          " can be derived from one another in a chain; request it with an earlier token, or log in again");
  }
  grant.amr = "token";
  grant.issued_by = caller.subject;
  grant.role = request.role.value_or(caller.role);
  // A token that is requested for a role has only that role, so that a viewer's token is safe to hand on.
  if (!request.role && grant.subject == caller.subject) grant.user_id = caller.user_id;
  if (caller.credential) grant.login_ends = caller.credential->login_ends;
  if (caller.amr == sso_amr) grant.login_ends = caller.expires;
  const bool may_all = caller.role == Role::admin && caller.scopes.empty() && !grant.login_ends;
  if (may_all && (is_login(caller) || !policy.tokens_only_narrow)) return grant;
  return narrow_grant(std::move(grant), request, caller, now);
}

/// Default names of the command line and of browsers. A token with one of them is issued in the name of the user.
bool names_program(std::string_view subject) { return subject == "cli" || subject == "browser"; }

std::unexpected<Error> credential_error(const TokenCredentials& credentials) {
  const Error& error =
      credentials.bearer != nullptr ? credentials.bearer->error() : credentials.local_trust.error();
  if (!error.detail()["hint"].is_null()) return fail(error);
  return fail(Error(error).with("hint", error.message()));
}

}  // namespace

bool is_for_command(const Value& body, const TokenCredentials& credentials, const TokenGrant& grant) {
  return credentials.bearer == nullptr && !credentials.local_user.empty() &&
         grant.subject == credentials.local_user && body["for_command"] == Value(true);
}

bool is_login(const Caller& caller) {
  return caller.amr == "key" || caller.amr == "api-key" || caller.amr == sso_amr;
}

Result<TokenGrant> decide_grant(const Value& body, const TokenCredentials& credentials,
                                const TokenPolicy& policy, WallTime now) {
  const bool is_authenticated =
      credentials.bearer != nullptr ? credentials.bearer->has_value() : credentials.local_trust.has_value();
  if (!is_authenticated) return credential_error(credentials);
  const Caller* const caller = credentials.bearer != nullptr ? (**credentials.bearer).get() : nullptr;
  auto request =
      read_body(body, caller != nullptr && is_login(*caller) ? caller->subject : std::string_view());
  if (!request) return fail(std::move(request.error()));
  const auto lifetime = request->lifetime.value_or(policy.max_lifetime);
  if (lifetime > policy.max_lifetime) {
    return forbidden("ttl_seconds is more than auth.token_ttl, " +
                     std::to_string(policy.max_lifetime.count()) + " s");
  }
  TokenGrant grant{.subject = request->subject,
                   .role = request->role.value_or(Role::admin),
                   .scopes = request->scopes,
                   .amr = "local",
                   .lifetime = lifetime};
  if (names_program(grant.subject)) {
    if (caller != nullptr) grant.subject = caller->subject;
    if (caller == nullptr && !credentials.local_user.empty()) grant.subject = credentials.local_user;
  }
  if (credentials.bearer == nullptr) {
    if (grant.subject != credentials.local_user) grant.issued_by = credentials.local_user;
    return grant;
  }
  return grant_for_caller(std::move(grant), *request, ***credentials.bearer, policy, now);
}

Value token_response(const TokenGrant& grant, const IssuedToken& token) {
  Value response{
      {"access_token", token.text},    {"token_type", "bearer"}, {"expires_in", grant.lifetime.count()},
      {"role", role_name(grant.role)}, {"trust", grant.amr},     {"subject", grant.subject}};
  if (grant.login_ends) response.set("login_expires_at", rfc3339(*grant.login_ends));
  return response;
}

}  // namespace p2p
