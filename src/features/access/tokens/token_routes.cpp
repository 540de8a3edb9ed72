// POST /auth/token. The folder auth decides who gets a token.
#include "access/access.hpp"
#include "access/tokens/login_guard.hpp"
#include "access/tokens/token_issue.hpp"

namespace p2p {
namespace {

void respond_token(ApiContext& api, const Request& request, HttpExchange& exchange, const TokenGrant& grant,
                   const IssuedToken& token) {
  Value response = token_response(grant, token);
  if (const auto& addresses = api.node.leadership().addresses(); !addresses.empty())
    response.set("coordinators", Array(addresses.begin(), addresses.end()));
  if (const TableSigner& signer = api.node.leadership().signer(); signer.ca != nullptr)
    response.set("ca_certificates", *signer.ca_certificate);
  respond_json(api, request, exchange, response);
}

void token(AccessControl* access, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<Value> body = read_login(api, request);
  if (!body) return respond_error(api, request, exchange, body.error());
  if (auto allowed = check_login_rate(api, request); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  TokenCredentials credentials;
  std::optional<Result<CallerPtr>> credential;
  if (!request.headers.authorization.empty()) {
    credential = authenticate_header(access, api, request);
  } else {
    credential = authenticate_session(api, request);
    // Browsers send a cookie as long as they have it: one that no longer counts is as good as none.
    if (credential && !*credential && credential->error().code() == Errc::unauthenticated) credential.reset();
  }
  if (credential)
    credentials.bearer = &*credential;
  else
    credentials.local_trust = check_local_trust(api, request);
  if (!credential && credentials.local_trust) credentials.local_user = name_local_user(request, *body);
  const Result<TokenGrant> grant = decide_grant(
      *body, credentials, {api.settings.token_lifetime, !api.settings.loopback}, api.clock.wall());
  count_login(api, request, grant ? nullptr : &grant.error());
  if (!grant) return respond_error(api, request, exchange, grant.error());
  issue_token(api, request, exchange, *grant, &respond_token, !is_for_command(*body, credentials, *grant));
}

}  // namespace

std::vector<Route> token_routes(AccessControl* access) {
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/auth/token", .handler = bound(&token, access),
       .policy = policies::credential,
       .doc = {.id = "createToken", .tag = "Access", .summary = "Get a token",
               .description = "On the node's machine, the Unix user that runs the node needs no credentials. Anyone else sends an API key or a token as `Authorization: Bearer`.",
               .body = "TokenRequest", .example = R"({"node_id": "my-dashboard", "role": "viewer"})",
               .response = "Token",
               .errors = {Errc::unauthenticated, Errc::forbidden, Errc::invalid_params, Errc::rate_limited,
                          Errc::audit_unavailable}}},
  };
  // clang-format on
}

}  // namespace p2p
