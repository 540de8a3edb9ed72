// /auth/session: a browser logs in and out. A session stands for a token (auth/open_sessions.hpp), so all that holds
// for tokens holds for it: role, scopes, expiry, revocation.
#include <cerrno>

#include <unistd.h>

#include "access/access.hpp"
#include "access/cluster_files.hpp"
#include "access/tokens/login_guard.hpp"
#include "access/tokens/token_issue.hpp"
#include "auth/session.hpp"
#include "base/files/file_io.hpp"

namespace p2p {
namespace {

/// On a network every connection but those on the Unix socket has TLS.
bool has_tls(const ApiContext& api, const Request& request) {
  return !api.settings.loopback && request.http.local_peer == nullptr;
}

Value session_document(const ApiContext& api, const Caller& caller) {
  Value scopes = Value::array();
  for (const Scope& scope : caller.scopes) scopes.push_back(scope.text);
  Value session{{"subject", caller.subject},   {"role", role_name(caller.role)},
                {"scopes", std::move(scopes)}, {"expires_at", rfc3339(caller.expires)},
                {"trust", caller.amr},         {"network_mode", !api.settings.loopback}};
  if (caller.credential && caller.credential->login_ends)
    session.set("login_expires_at", rfc3339(*caller.credential->login_ends));
  if (const auto& addresses = api.node.leadership().addresses(); !addresses.empty())
    session.set("coordinators", Array(addresses.begin(), addresses.end()));
  return session;
}

std::string path_of_sessions(const AccessContext& node) {
  return node.home + '/' + sessions_file.file_name();
}

/// On a full disk the file is deleted instead. A restart then ends all sessions, rather than reopening one that has ended.
Result<void> save_sessions(const AccessContext& node) {
  const std::string path = path_of_sessions(node);
  const std::string file = node.state.path() / path;
  return node.api.sessions->save([&](const std::string& text) -> Result<void> {
    if (node.state.write(path, text) || ::unlink(file.c_str()) == 0 || errno == ENOENT) return {};
    return system_failure(file, "unlink");
  });
}

void end_own_session(const ApiContext& api, const Request& request) {
  api.settings.sessions->end(find_session(request.headers.cookie, api.settings.port).value_or(""));
}

void respond_session(const AccessContext& node, ApiContext& api, const Request& request,
                     HttpExchange& exchange, const Caller& caller, std::string_view token) {
  const WallTime now = api.clock.wall();
  const auto lifetime = std::chrono::floor<std::chrono::seconds>(caller.expires - now);
  const std::string value =
      api.settings.sessions->begin(token, caller.subject, caller.expires, now, node.random);
  const Result<std::string> cookie = begin_session(value, api.settings.port, lifetime, has_tls(api, request));
  if (!cookie) return respond_error(api, request, exchange, cookie.error());
  end_own_session(api, request);  // no logout could end it once the browser has replaced its cookie
  if (auto saved = save_sessions(node); !saved)
    node.log.warn("Access", "the sessions of browsers cannot be saved: {}", saved.error().message());
  respond_json(api, request, exchange, session_document(api, caller), 200, *cookie);
}

void respond_new_session(const AccessContext& node, ApiContext& api, const Request& request,
                         HttpExchange& exchange, const TokenGrant& grant, const IssuedToken& token) {
  Caller caller;
  caller.subject = grant.subject;
  caller.role = grant.role;
  caller.amr = grant.amr;
  caller.scopes = grant.scopes;
  caller.expires = token.expires;
  caller.credential = TokenOrigin{.subject = grant.subject, .id = token.jti, .login_ends = grant.login_ends};
  respond_session(node, api, request, exchange, caller, token.text);
}

/// Whether the body requests another token than the one it brings.
bool wants_other_token(const Value& body) {
  for (const char* member : {"node_id", "role", "scopes", "ttl_seconds"})
    if (!body[member].is_null()) return true;
  return false;
}

void log_in(const AccessContext& node, AccessControl* access, ApiContext& api, const Request& request,
            HttpExchange& exchange) {
  Result<Value> body = read_login(api, request);
  if (body && !body->is_object())
    body = fail(Errc::invalid_request, "the request body must be a JSON object");
  if (body && !(*body)["token"].is_null() && !(*body)["token"].is_string())
    body = fail(Errc::invalid_request, "token: must be a string");
  if (!body) return respond_error(api, request, exchange, body.error());
  Result<void> allowed = check_own_page(request.headers.page());
  if (allowed) allowed = check_login_rate(api, request);
  if (!allowed) return respond_error(api, request, exchange, allowed.error());

  TokenCredentials credentials;
  std::optional<Result<CallerPtr>> credential;
  const Value pasted = (*body)["token"];
  if (pasted.is_string())
    credential = authenticate_login(access, api, pasted.as_string());
  else if (!request.headers.authorization.empty())
    credential = authenticate_header(access, api, request);
  if (credential)
    credentials.bearer = &*credential;
  else
    credentials.local_trust = check_local_trust(api, request);
  if (!credential && credentials.local_trust) credentials.local_user = name_local_user(request, *body);

  const CallerPtr caller = credential ? credential->value_or(nullptr) : nullptr;
  if (caller != nullptr && pasted.is_string() && !is_login(*caller) && !wants_other_token(*body)) {
    count_login(api, request, nullptr);
    return respond_session(node, api, request, exchange, *caller, pasted.as_string());
  }
  if ((*body)["node_id"].is_null()) body->set("node_id", caller != nullptr ? caller->subject : "browser");
  const Result<TokenGrant> grant = decide_grant(
      *body, credentials, {api.settings.token_lifetime, !api.settings.loopback}, api.clock.wall());
  count_login(api, request, grant ? nullptr : &grant.error());
  if (!grant) return respond_error(api, request, exchange, grant.error());
  issue_token(api, request, exchange, *grant, std::bind_front(&respond_new_session, std::cref(node)));
}

/// A token keeps the role with which it was issued.
void show(AccessControl* access, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Caller& caller = *request.caller;
  Value session = session_document(api, caller);
  if (const AccessTablePtr table = access != nullptr && caller.user_id != 0 ? access->table() : nullptr)
    if (const User* const user = table->find_user(caller.subject);
        user != nullptr && user->role != caller.role)
      session.set("outdated", true);
  respond_json(api, request, exchange, session);
}

/// Also when the token in the cookie no longer counts: the browser is to forget it.
void log_out(const AccessContext& node, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (!request.headers.cookie.empty())
    if (auto usable = check_session_use(request.http.method, request.headers.page()); !usable)
      return respond_error(api, request, exchange, usable.error());
  end_own_session(api, request);
  if (auto saved = save_sessions(node); !saved) return respond_error(api, request, exchange, saved.error());
  record_response(api, request.route, 204, request.trace, "DELETE /auth/session", request.started);
  std::string headers = end_session(api.settings.port, has_tls(api, request));
  append_trace_header(request.trace, headers);
  exchange.respond({.status = 204, .content_type = {}, .headers = headers});
}

}  // namespace

std::vector<Route> session_routes(const AccessContext& node, AccessControl* access) {
  if (const Result<Secret> saved = node.state.read(path_of_sessions(node)))
    node.api.sessions->load(saved->reveal());
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/auth/session", .handler = std::bind_front(&log_in, std::cref(node), access),
       .policy = {.access = Access::credential, .min_role = Role::none},
       .doc = {.id = "login", .tag = "Access", .summary = "Log in from a browser",
               .description = "Exchanges a token, or local access as the Unix user that runs the node, for a session cookie. Requests that change something then also need the header `X-P2P-CSRF: 1`.",
               .body = "SessionRequest", .example = R"({})", .response = "Session",
               .errors = {Errc::unauthenticated, Errc::forbidden, Errc::invalid_params, Errc::rate_limited,
                          Errc::audit_unavailable}}},
      {.verb = "GET", .pattern = "/auth/session", .handler = bound(&show, access),
       .policy = {.min_role = Role::viewer, .allows_nodes = true},
       .doc = {.id = "getSession", .tag = "Access", .summary = "Show who is logged in", .response = "Session"}},
      {.verb = "DELETE", .pattern = "/auth/session", .handler = std::bind_front(&log_out, std::cref(node)),
       .policy = {.access = Access::credential, .min_role = Role::none},
       .doc = {.id = "logout", .tag = "Access", .summary = "Log out",
               .description = "Ends the session on this node. Jobs and invitations that were made in it remain."}},
  };
  // clang-format on
}

}  // namespace p2p
