// Users and who has access: logging in with a claim token, users, revoked tokens, removed nodes, new keys.
// Only in network mode. The response is sent when the audit record is on disk.
#include "access/access.hpp"
#include "access/change_outcome.hpp"
#include "access/login_guard.hpp"
#include "feature/job_spec.hpp"
#include "feature/service_impact.hpp"
#include "fleet/hub_loss.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/audit_start.hpp"

namespace p2p {
namespace {

using Start = std::function<void(AccessControl&, NodeDone)>;

/// The id of the token that a change has revoked, as short as in the record of its issue.
std::string revoked_id(const Value& done) {
  const Value& id = done["revoked"];
  if (!id.is_string()) return {};
  constexpr std::size_t api_key_id = 12, shown_of_token = 8;
  return id.as_string().size() == api_key_id ? id.as_string() : id.as_string().substr(0, shown_of_token);
}

/// Starts a change, and records its outcome under `action`.
void run_recorded(AccessControl* control, ApiContext& api, const Request& request, HttpExchange& exchange,
                  const char* action, std::string object, const Start& start) {
  if (control == nullptr) return respond_error(api, request, exchange, no_users());
  if (!is_start_recorded(api, request, exchange, action, object)) return;
  start(*control, [&api, respond = responder(api, request, exchange), request_copy = copy_request(request),
                   event = make_audit_event(request, action, std::move(object))](Result<Value> done) mutable {
    count_login(api, **request_copy, done ? nullptr : &done.error());
    if (done && event.object.empty()) event.object = revoked_id(*done);
    api.node.audit().record_outcome(event, with_change_outcome(std::move(done)), respond);
  });
}

using Change = std::function<void(AccessControl&, const Value& request, NodeDone done)>;

/// A change that is described by the body; `named_by` is the member with the object's name.
void change(AccessControl* control, ApiContext& api, const Request& request, HttpExchange& exchange,
            const char* action, const char* named_by, const Change& what) {
  const Result<Value> body = read_body(api, request);
  if (!body) return respond_error(api, request, exchange, body.error());
  const Value& name = (*body)[named_by];
  run_recorded(control, api, request, exchange, action,
               name.is_string() ? name.as_string().substr(0, 64) : std::string(),
               [&](AccessControl& access, NodeDone done) { what(access, *body, std::move(done)); });
}

void claim(AccessControl* control, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (auto allowed = check_login_rate(api, request); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  change(control, api, request, exchange, "user.login", "token_id", &AccessControl::claim);
}

void list_users(AccessControl* control, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (control == nullptr) return respond_error(api, request, exchange, no_users());
  respond_json(api, request, exchange, Value{{"users", control->users()}});
}

void add_user(AccessControl* control, ApiContext& api, const Request& request, HttpExchange& exchange) {
  change(control, api, request, exchange, "user.add", "name",
         [&](AccessControl& access, const Value& body, NodeDone done) {
           access.add_user(body, *request.caller, std::move(done));
         });
}

Result<Value> preview_user_removal(const AccessControl& access, const std::string& name) {
  if (access.table()->find_user(name) == nullptr) return fail(Errc::not_found, "no user " + name);
  return with_confirmations({{"name", name}}, {});
}

void remove_user(const AccessContext& node, AccessControl* control, ApiContext& api, const Request& request,
                 HttpExchange& exchange) {
  const auto options = ImpactOptions::read(api, request, exchange);
  if (!options) return;
  const std::string name(request.path_params[0].substr(0, 64));
  const auto revokes = [name](const ServiceCopies& service) {
    return service.credential && service.credential->subject == name;
  };
  const auto remove = [&node, control, name, is_dry_run = options->is_dry_run,
                       is_local = request.http.local_peer != nullptr](const ServiceImpact&, NodeDone done) {
    if (is_dry_run) return done(preview_user_removal(*control, name));
    control->remove_user(
        name, is_local,
        [schedules = node.jobs->schedules_of(name), done = std::move(done)](Result<Value> removed) mutable {
          if (removed && !schedules.empty())
            removed->set("schedules", Array(schedules.begin(), schedules.end()));
          done(std::move(removed));
        });
  };
  const Start start = [&](AccessControl&, NodeDone done) {
    assess_impact(node, *node.placements, {.change = {.revokes = revokes}, .options = *options},
                  std::move(done), remove);
  };
  if (options->is_dry_run && control != nullptr) return start(*control, responder(api, request, exchange));
  run_recorded(control, api, request, exchange, "user.remove", name, start);
}

void revoke_tokens(AccessControl* control, ApiContext& api, const Request& request, HttpExchange& exchange) {
  change(control, api, request, exchange, "token.revoke", "subject", &AccessControl::revoke_tokens);
}

void remove_node(const AccessContext& node, AccessControl* control, ApiContext& api, const Request& request,
                 HttpExchange& exchange) {
  const auto options = ImpactOptions::read(api, request, exchange);
  if (!options) return;
  const std::string id(request.path_params[0].substr(0, 64));
  run_recorded(control, api, request, exchange, "node.remove", id, [&](AccessControl& access, NodeDone done) {
    const HubLoss loss = HubLoss::of({id}, *access.table(), *api.node.peers().machines());
    ImpactQuestion question{.change = {.stopped = {id}}, .options = *options, .is_urgent = true};
    question.change.stopped.insert(loss.stranded.begin(), loss.stranded.end());
    assess_impact(node, *node.placements, std::move(question), std::move(done),
                  [&access, id, loss](const ServiceImpact&, NodeDone changed) {
                    access.remove_node(id,
                                       [loss, changed = std::move(changed)](Result<Value> removed) mutable {
                                         if (removed) loss.add_to(*removed);
                                         changed(std::move(removed));
                                       });
                  });
  });
}

void rotate_key(AccessControl* control, ApiContext& api, const Request& request, HttpExchange& exchange) {
  change(control, api, request, exchange, "key.rotate", "key", &AccessControl::rotate_key);
}

}  // namespace

Error no_users() {
  return {Errc::unavailable,
          "this node has no users, because it is in local mode (only this machine can reach it)",
          Value{{"hint", "start the coordinator with --listen 0.0.0.0"}}};
}

std::vector<Route> access_routes(const AccessContext& node, AccessControl* control) {
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/auth/claim", .handler = bound(&claim, control),
       .policy = policies::credential, .needs_writer = true,
       .doc = {.id = "claimUser", .tag = "Access", .summary = "Log in for the first time with a claim token",
               .description = "`p2p_admin login` sends this request.",
               .body = R"({"type": "object", "required": ["token_id", "secret", "public_key"], "properties": {
                 "token_id": {"type": "string"}, "secret": {"type": "string"},
                 "public_key": {"type": "string"}, "name": {"type": "string"}}})",
               .response = R"({"type": "object", "required": ["user", "role", "cluster_id", "ca_certificate"],
                 "properties": {"user": {"type": "string"}, "role": {"$ref": "#/components/schemas/Role"},
                 "cluster_id": {"type": "string"}, "ca_certificate": {"type": "string"},
                 "ca_certificates": {"type": "string", "description": "While the CA is being replaced: all that are trusted."}}})",
               .errors = {Errc::unauthenticated, Errc::conflict, Errc::invalid_params, Errc::rate_limited,
                          Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "GET", .pattern = "/admin/users", .handler = bound(&list_users, control),
       .policy = policies::manage_access,
       .doc = {.id = "listUsers", .tag = "Access", .summary = "Users",
               .response = R"({"type": "object", "required": ["users"], "properties": {
                 "users": {"type": "array", "items": {"$ref": "#/components/schemas/User"}}}})",
               .errors = {Errc::unavailable}}},
      {.verb = "POST", .pattern = "/admin/users", .handler = bound(&add_user, control),
       .policy = policies::manage_access,
       .needs_writer = true, .accepts_idempotency_key = true,
       .doc = {.id = "createUser", .tag = "Access", .summary = "Create a user, a claim token or an API key",
               .description = "The claim token or API key is shown only in this response.", .body = "UserRequest",
               .example = R"({"name": "alice", "role": "operator"})", .response = "UserCredential",
               .errors = {Errc::invalid_params, Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "DELETE", .pattern = "/admin/users/{name}", .handler = std::bind_front(&remove_user, std::cref(node), control),
       .policy = policies::manage_access, .query = {"dry_run"}, .needs_writer = true,
       .doc = {.id = "deleteUser", .tag = "Access",
               .summary = "Remove a user and revoke their tokens on all nodes",
               .parameters = {{"name", "user_name"}}, .response = "AccessChange",
               .errors = {Errc::not_found, Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/tokens/revoke", .handler = bound(&revoke_tokens, control),
       .policy = policies::manage_access, .needs_writer = true, .accepts_idempotency_key = true,
       .doc = {.id = "revokeTokens", .tag = "Access",
               .summary = "Revoke a token, or all tokens of a user, on all nodes",
               .description = "Send exactly one of `token`, `id` and `subject` (the name of a user).",
               .body = R"({"type": "object", "properties": {"token": {"type": "string"},
                 "id": {"type": "string", "description": "`jti` of a token, or id of an API key"},
                 "subject": {"type": "string"}}})",
               .example = R"({"subject": "alice"})", .response = "AccessChange",
               .errors = {Errc::invalid_params, Errc::not_found, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/nodes/{id}/remove", .handler = std::bind_front(&remove_node, std::cref(node), control),
       .policy = policies::manage_nodes, .query = {"keep_available"}, .needs_writer = true, .accepts_idempotency_key = true,
       .doc = {.id = "removeNode", .tag = "Access", .summary = "Revoke the certificate of a node",
               .description = "The node can rejoin only with a new join token.", .response = "AccessChange",
               .errors = {Errc::node_not_found, Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/keys/rotate", .handler = bound(&rotate_key, control),
       .policy = policies::manage_access, .needs_writer = true, .accepts_idempotency_key = true,
       .doc = {.id = "rotateKey", .tag = "Access", .summary = "Rotate the token signing key or the gossip key",
               .body = R"({"type": "object", "required": ["key"],
                 "properties": {"key": {"type": "string", "enum": ["jwt", "gossip"]}}})",
               .example = R"({"key": "jwt"})", .response = "AccessChange",
               .errors = {Errc::invalid_params, Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
  };
  // clang-format on
}

}  // namespace p2p
