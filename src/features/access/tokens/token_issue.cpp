#include "access/tokens/token_issue.hpp"

#include "auth/bearer.hpp"
#include "auth/local_trust.hpp"
#include "net/addresses/local_login.hpp"
#include "net/addresses/socket_owner.hpp"

namespace p2p {

Result<void> check_local_trust(ApiContext& api, const Request& request) {
  LocalTrustFacts facts;
  facts.enabled = api.settings.local_trust;
  facts.listeners_loopback = api.settings.loopback;
  facts.client_loopback = request.http.client->is_loopback();
  facts.server_loopback = request.http.server->is_loopback();
  facts.own_uid = api.settings.node_uid;
  facts.listen_address = api.settings.listen_address;
  facts.port = api.settings.port;
  for (const HttpField& field : request.http.fields) facts.add_header(field.name, field.value);
  if (request.http.relayed != Relayed::no) {
    facts.relayed = true;
  } else if (request.http.local_peer != nullptr) {
    facts.unix_socket = true;
    facts.socket_owner = request.http.local_peer->uid;
  } else if (facts.client_loopback && facts.server_loopback) {
    facts.socket_owner = socket_owner(*request.http.client, *request.http.server);
  }
  return check_local_trust(facts);
}

std::string name_local_user(const Request& request, const Value& body) {
  LocalProcessUser process;
  if (const Value& login = body["login"]; login.is_string()) process.claimed_login = login.as_string();
  if (const LocalPeer* const peer = request.http.local_peer; peer != nullptr) {
    process.uid = peer->uid;
    process.pid = peer->pid;
    return local_login(process);
  }
  const Result<uid_t> owner = socket_owner(*request.http.client, *request.http.server);
  if (!owner) return {};
  process.uid = *owner;
  return local_login(process);
}

Result<CallerPtr> authenticate_login(AccessControl* access, ApiContext& api, std::string_view credential) {
  if (access != nullptr && access->is_credential(credential)) return access->authenticate(credential);
  return api.authenticator.authenticate(credential, api.clock.wall());
}

Result<CallerPtr> authenticate_header(AccessControl* access, ApiContext& api, const Request& request) {
  if (request.headers.authorization_repeated)
    return fail(Errc::unauthenticated, "Authorization: sent more than once");
  const Result<std::string_view> token = bearer_token(request.headers.authorization);
  if (!token) return fail(token.error());
  return authenticate_login(access, api, *token);
}

Result<Value> read_login(const ApiContext& api, const Request& request) {
  if (request.http.body.empty()) return Value::object();
  return json::parse(request.http.body, api.settings.json);
}

namespace {

/// A token for a single command is also issued while the audit log cannot be written. It can only read then, since all
/// that is recorded is refused; without it nobody could look for the reason.
constexpr std::chrono::seconds longest_unrecorded{60};

/// What the audit log tells of a token besides its subject, role and id. GET /admin/tokens reads it.
Value describe_grant(ApiContext& api, const Request& request, const TokenGrant& grant,
                     const IssuedToken& token) {
  Value shown{{"expires", rfc3339(token.expires)}, {"kid", api.authenticator.keys().signing().kid()}};
  if (const CallerPtr holder = api.authenticator.authenticate(token.text, api.clock.wall()).value_or(nullptr))
    if (const auto& origin = holder->credential) shown.set("origin", origin->to_value());
  if (request.route->pattern == "/auth/session") shown.set("in_browser", true);
  if (!grant.issued_by.empty()) shown.set("issued_by", grant.issued_by);
  Value scopes = Value::array();
  for (const Scope& scope : grant.scopes) scopes.push_back(scope.text);
  if (scopes.size() > 0) shown.set("scopes", std::move(scopes));
  return shown;
}

}  // namespace

void issue_token(ApiContext& api, const Request& request, HttpExchange& exchange, const TokenGrant& grant,
                 const TokenResponse& respond, bool is_recorded) {
  Result<IssuedToken> token = api.authenticator.issue(grant, api.clock.wall());
  if (!token) return respond_error(api, request, exchange, token.error());
  if (!is_recorded) return respond(api, request, exchange, grant, *token);
  AuditEvent event = make_audit_event(request, "token.issue", grant.subject);
  auto caller = std::make_shared<Caller>();
  caller->subject = grant.subject;
  caller->role = grant.role;
  caller->jti = token->jti;
  caller->amr = grant.amr;
  event.caller = caller;
  event.outcome = "ok";
  event.params = describe_grant(api, request, grant, *token);
  api.node.audit().record(
      event, [&api, &exchange, request_copy = copy_request(request), respond, grant,
              token = *std::move(token), is_brief = grant.lifetime <= longest_unrecorded](bool written) {
        if (written || is_brief) return respond(api, **request_copy, exchange, grant, token);
        respond_error(api, **request_copy, exchange, api.node.audit().cannot_record("no token was issued"));
      });
}

}  // namespace p2p
