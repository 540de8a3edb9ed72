// Users and who has access: logging in with a claim token, users, revoked tokens, removed nodes, new keys; and how nodes
// pass on the access table. Only in network mode. The response is sent when the audit record is on disk.
#include "service_layer/access_view.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/audit_start.hpp"
#include "service_layer/change_outcome.hpp"
#include "service_layer/login_guard.hpp"

namespace p2p {
namespace {

using Start = std::function<void(AccessView&, AccessView::Done)>;

/// The access view, or sends an error.
AccessView* access_of(ApiContext& api, const Request& request, HttpExchange& exchange) {
  AccessView* const access = api.node.access();
  if (access == nullptr)
    respond_error(api, request, exchange,
                  Error(Errc::unavailable, "this node has no users: only this machine can reach it",
                        Value{{"hint", "start the coordinator with --listen 0.0.0.0"}}));
  return access;
}

Result<Value> body_of(const ApiContext& api, const Request& request) {
  if (request.http.body.empty()) return Value::object();
  Result<Value> body = json::parse(request.http.body, api.settings.json);
  if (body && !body->is_object()) return fail(Errc::invalid_request, "body: expected an object");
  return body;
}

/// The id of the token that a change has revoked, as short as in the record of its issue.
std::string revoked_id(const Value& done) {
  const Value& id = done["revoked"];
  if (!id.is_string()) return {};
  constexpr std::size_t api_key_id = 12, shown_of_token = 8;
  return id.as_string().size() == api_key_id ? id.as_string() : id.as_string().substr(0, shown_of_token);
}

/// Starts a change, and records its outcome under `action`.
void run_recorded(ApiContext& api, const Request& request, HttpExchange& exchange, const char* action,
                  std::string object, const Start& start) {
  AccessView* const access = access_of(api, request, exchange);
  if (access == nullptr) return;
  if (!is_start_recorded(api, request, exchange, action, object)) return;
  start(*access, [&api, &exchange, request_copy = copy_request(request),
                  event = make_audit_event(request, action, std::move(object))](Result<Value> done) mutable {
    count_login(api, **request_copy, done ? nullptr : &done.error());
    if (done && event.object.empty()) event.object = revoked_id(*done);
    respond_when_recorded(api, request_copy, exchange, event, with_change_outcome(std::move(done)));
  });
}

using Change = std::function<void(AccessView&, const Value& request, AccessView::Done done)>;

/// A change that is described by the body; `named_by` is the member with the object's name.
void change(ApiContext& api, const Request& request, HttpExchange& exchange, const char* action,
            const char* named_by, const Change& what) {
  const Result<Value> body = body_of(api, request);
  if (!body) return respond_error(api, request, exchange, body.error());
  const Value& name = (*body)[named_by];
  run_recorded(api, request, exchange, action,
               name.is_string() ? name.as_string().substr(0, 64) : std::string(),
               [&](AccessView& access, AccessView::Done done) { what(access, *body, std::move(done)); });
}

void claim(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (auto allowed = check_login_rate(api, request); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  change(api, request, exchange, "user.login", "token_id", &AccessView::claim);
}

void list_users(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (AccessView* const access = access_of(api, request, exchange))
    respond_json(api, request, exchange, Value{{"users", access->users()}});
}

void add_user(ApiContext& api, const Request& request, HttpExchange& exchange) {
  change(api, request, exchange, "user.add", "name",
         [&](AccessView& access, const Value& body, AccessView::Done done) {
           access.add_user(body, *request.caller, std::move(done));
         });
}

void remove_user(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const std::string name(request.path_params[0].substr(0, 64));
  run_recorded(api, request, exchange, "user.remove", name, [&](AccessView& access, AccessView::Done done) {
    access.remove_user(name, request.http.local_peer != nullptr, std::move(done));
  });
}

void revoke_tokens(ApiContext& api, const Request& request, HttpExchange& exchange) {
  change(api, request, exchange, "token.revoke", "subject", &AccessView::revoke_tokens);
}

void remove_node(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const std::string id(request.path_params[0].substr(0, 64));
  run_recorded(api, request, exchange, "node.remove", id,
               [&](AccessView& access, AccessView::Done done) { access.remove_node(id, std::move(done)); });
}

void rotate_key(ApiContext& api, const Request& request, HttpExchange& exchange) {
  change(api, request, exchange, "key.rotate", "key", &AccessView::rotate_key);
}

// ---------------------------------------------------------------- between nodes

void send_table(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (const AccessView* const access = access_of(api, request, exchange))
    respond_text(api, request, exchange, access->document(), "application/json");
}

/// Another node has a newer table: it says so, or a node that gossip does not reach sends it.
void notice_version(ApiContext& api, const Request& request, HttpExchange& exchange) {
  AccessView* const access = access_of(api, request, exchange);
  if (access == nullptr) return;
  const Result<Value> body = body_of(api, request);
  if (!body) return respond_error(api, request, exchange, body.error());
  if (const Value& document = (*body)["document"]; document.is_string()) {
    const Result<Value> accepted = access->accept_document(document.as_string());
    return accepted ? respond_json(api, request, exchange, *accepted)
                    : respond_error(api, request, exchange, accepted.error());
  }
  const Value& version = (*body)["version"];
  if (version.kind() != Value::Kind::integer || version.as_int() < 0)
    return respond_error(api, request, exchange, Error(Errc::invalid_request, "version: expected a number"));
  const Value& hash = (*body)["hash"];
  access->notice_version(request.caller->subject, static_cast<std::uint64_t>(version.as_int()),
                         hash.is_string() ? hash.as_string() : std::string(),
                         [&api, &exchange, request_copy = copy_request(request)](const Result<Value>& done) {
                           done ? respond_json(api, **request_copy, exchange, *done)
                                : respond_error(api, **request_copy, exchange, done.error());
                         });
}

}  // namespace

std::vector<Route> access_routes() {
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/auth/claim", .handler = &claim, .policy = policies::credential,
       .doc = {.id = "claimUser", .tag = "Access", .summary = "First login of a user, with a claim token",
               .description = "`p2p_admin login` sends this request.",
               .body = R"({"type": "object", "required": ["token_id", "secret", "public_key"], "properties": {
                 "token_id": {"type": "string"}, "secret": {"type": "string"},
                 "public_key": {"type": "string"}, "name": {"type": "string"}}})",
               .response = R"({"type": "object", "required": ["user", "role", "cluster_id", "ca_certificate"],
                 "properties": {"user": {"type": "string"}, "role": {"$ref": "#/components/schemas/Role"},
                 "cluster_id": {"type": "string"}, "ca_certificate": {"type": "string"}}})",
               .errors = {Errc::unauthenticated, Errc::conflict, Errc::invalid_params, Errc::rate_limited,
                          Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "GET", .pattern = "/admin/users", .handler = &list_users, .policy = policies::manage_access,
       .doc = {.id = "listUsers", .tag = "Access", .summary = "Users",
               .response = R"({"type": "object", "required": ["users"], "properties": {
                 "users": {"type": "array", "items": {"$ref": "#/components/schemas/User"}}}})",
               .errors = {Errc::unavailable}}},
      {.verb = "POST", .pattern = "/admin/users", .handler = &add_user, .policy = policies::manage_access,
       .accepts_idempotency_key = true,
       .doc = {.id = "createUser", .tag = "Access", .summary = "A new user, a claim token or an API key",
               .description = "The claim token or API key is in this response only.", .body = "UserRequest",
               .example = R"({"name": "alice", "role": "operator"})", .response = "UserCredential",
               .errors = {Errc::invalid_params, Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "DELETE", .pattern = "/admin/users/{name}", .handler = &remove_user,
       .policy = policies::manage_access,
       .doc = {.id = "deleteUser", .tag = "Access",
               .summary = "Remove a user, whose tokens all nodes then refuse",
               .parameters = {{"name", "user_name"}}, .response = "AccessChange",
               .errors = {Errc::not_found, Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/tokens/revoke", .handler = &revoke_tokens,
       .policy = policies::manage_access, .accepts_idempotency_key = true,
       .doc = {.id = "revokeTokens", .tag = "Access",
               .summary = "Make a token, or all of a user, invalid on all nodes",
               .description = "Takes one of the three members.",
               .body = R"({"type": "object", "properties": {"token": {"type": "string"},
                 "id": {"type": "string", "description": "`jti` of a token, or id of an API key"},
                 "subject": {"type": "string"}}})",
               .example = R"({"subject": "alice"})", .response = "AccessChange",
               .errors = {Errc::invalid_params, Errc::not_found, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/nodes/{id}/remove", .handler = &remove_node,
       .policy = policies::manage_nodes, .accepts_idempotency_key = true,
       .doc = {.id = "removeNode", .tag = "Access", .summary = "End the certificate of a node",
               .description = "It can return only with a new join token.", .response = "AccessChange",
               .errors = {Errc::node_not_found, Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/keys/rotate", .handler = &rotate_key,
       .policy = policies::manage_access, .accepts_idempotency_key = true,
       .doc = {.id = "rotateKey", .tag = "Access", .summary = "Replace the key of tokens or of gossip",
               .body = R"({"type": "object", "required": ["key"],
                 "properties": {"key": {"type": "string", "enum": ["jwt", "gossip"]}}})",
               .example = R"({"key": "jwt"})", .response = "AccessChange",
               .errors = {Errc::invalid_params, Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "GET", .pattern = "/peer/access", .handler = &send_table, .policy = policies::returning_peer,
       .max_bytes_from_nodes = 2 * AccessTable::max_bytes},
      {.verb = "POST", .pattern = "/peer/access", .handler = &notice_version,
       .policy = policies::returning_peer, .max_bytes_from_nodes = 2 * AccessTable::max_bytes},
  };
  // clang-format on
}

}  // namespace p2p
