// How machines get into the cluster: join tokens, joining with one, the renewal of certificates, and the inventory.
// Only a coordinator in network mode has these routes; the response to a change is sent when the audit record is on disk.
#include "access/access.hpp"
#include "access/change_outcome.hpp"
#include "access/label_routes.hpp"
#include "access/login_guard.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/audit_start.hpp"

namespace p2p {
namespace {

using EnrolmentStep =
    std::function<void(Enrolment& enrolment, const Request& request, const Value& body, NodeDone done)>;

Error no_enrolment(const Leadership& leadership) {
  if (leadership.is_networked()) return leadership.not_leader();
  return {Errc::unavailable, "machines cannot join, because this coordinator listens only on loopback",
          Value{{"hint", "start it with --listen 0.0.0.0"}}};
}

/// Runs `act` and records it under `action`. Without an `object`, that is the node which the body names.
void run_enrolment(Enrolment* enrolment, ApiContext& api, const Request& request, HttpExchange& exchange,
                   const char* action, std::string object, const EnrolmentStep& act) {
  if (enrolment == nullptr || !api.node.leadership().check_may_write())
    return respond_error(api, request, exchange, no_enrolment(api.node.leadership()));
  const Result<Value> body = read_body(api, request);
  if (!body) return respond_error(api, request, exchange, body.error());
  for (const char* member : {"node_id", "replace"})
    if (const Value& node = (*body)[member]; object.empty() && node.is_string())
      object = node.as_string().substr(0, 64);
  if (!is_start_recorded(api, request, exchange, action, object)) return;
  AuditEvent event = make_audit_event(request, action, std::move(object));
  if (const Value& labels = (*body)["labels"]; request.caller != nullptr && !labels.is_null())
    event.params = Value{{"labels", labels}};
  for (const char* term : {"dial_out", "no_calls"})
    if (request.caller != nullptr && (*body)[term] == Value(true))
      event.params = (event.params.is_null() ? Value::object() : event.params).set(term, true);
  if ((*body)["coordinator"] == Value(true) || (*body)["role"] == Value("coordinator")) {
    if (event.params.is_null()) event.params = Value::object();
    event.params.set("coordinator", true);
  }
  act(*enrolment, request, *body,
      [&api, respond = responder(api, request, exchange), request_copy = copy_request(request),
       event = std::move(event)](Result<Value> done) {
        count_login(api, **request_copy, done ? nullptr : &done.error());
        api.node.audit().record_outcome(event, with_change_outcome(std::move(done)), respond);
      });
}

void join(Enrolment* enrolment, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (auto allowed = check_login_rate(api, request); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  std::string worker;
  if (request.http.tls != nullptr)
    if (const auto member = api.settings.identify_peer(*request.http.tls, {.accepts_returning = true}))
      worker = (*member)->subject;
  run_enrolment(enrolment, api, request, exchange, "node.join", {},
                [&worker](Enrolment& at, const Request& joining, const Value& body, NodeDone done) {
                  at.join(body, {*joining.http.client, joining.http.relayed != Relayed::no}, std::move(done),
                          worker);
                });
}

void renew(AccessContext& node, Enrolment& enrolment, const PeerCall& call, NodeDone reply) {
  if (!node.audit.has_room()) return reply(fail(node.audit.cannot_record("nothing was changed")));
  AuditEvent event = call.event;
  event.action = "certificate.renew";
  event.object = call.from.subject;
  enrolment.renew(call.from, call.serial, call.body, {call.address, call.is_relayed},
                  [&node, event = std::move(event), reply = std::move(reply)](Result<Value> done) mutable {
                    node.audit.record_outcome(event, with_change_outcome(std::move(done)), std::move(reply));
                  });
}

Value with_granted_secrets(const AccessContext& node, Value token) {
  // A new coordinator gets all that this one has.
  const std::vector<std::string> secrets = node.vars->secrets_of(
      {token["coordinator"] == Value(true) ? node.facts.node_id : token["replace"].get<std::string>(),
       read_labels(token["labels"]).value_or(Labels())});
  if (!secrets.empty()) token.set("secrets_granted", Array(secrets.begin(), secrets.end()));
  return token;
}

void issue_join_token(const AccessContext& node, Enrolment* enrolment, ApiContext& api,
                      const Request& request, HttpExchange& exchange) {
  run_enrolment(enrolment, api, request, exchange, "join_token.issue", {},
                [&node](Enrolment& at, const Request& issuing, const Value& body, NodeDone done) {
                  const Result<Value> token = at.issue_join_token(body, *issuing.caller);
                  done(token ? with_granted_secrets(node, *token) : token);
                });
}

void revoke_token(Enrolment* enrolment, ApiContext& api, const Request& request, HttpExchange& exchange) {
  run_enrolment(enrolment, api, request, exchange, "join_token.revoke",
                std::string(request.path_params[0].substr(0, 64)),
                [](Enrolment& at, const Request& revoking, const Value&, NodeDone done) {
                  at.revoke_token(revoking.path_params[0], std::move(done));
                });
}

void list_tokens(Enrolment* enrolment, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (api.node.leadership().is_standby())
    return respond_error(api, request, exchange, api.node.leadership().not_leader());
  respond_json(api, request, exchange,
               Value{{"tokens", enrolment == nullptr ? Value::array() : enrolment->tokens()}});
}

}  // namespace

void add_enrolment_routes(AccessContext& node, Enrolment* enrolment, InventorySync* inventory) {
  add_label_routes(node, inventory);
  node.peers.handle(CertificateRenewal::route, [&node, enrolment](const PeerCall& call, NodeDone reply) {
    if (enrolment == nullptr || !node.leadership.check_may_write())
      return reply(fail(no_enrolment(node.leadership)));
    renew(node, *enrolment, call, std::move(reply));
  });
  node.peers.handle(InventorySync::route,
                    [&node, enrolment, inventory](const PeerCall& call, NodeDone reply) {
                      reply(enrolment == nullptr || !node.leadership.check_may_write()
                                ? fail(no_enrolment(node.leadership))
                                : inventory->exchange(call.from.subject, call.body));
                    });
  // clang-format off
  node.add_routes({
      {.verb = "POST", .pattern = "/auth/join", .handler = bound(&join, enrolment),
       .policy = policies::with_guests(policies::credential), .needs_writer = true,
       .doc = {.id = "joinCluster", .tag = "Access", .summary = "Join the cluster with a join token",
               .description = "`p2p_admin worker --join-token TOKEN` sends this request.",
               .body = R"({"type": "object"})", .response = R"({"type": "object"})",
               .errors = {Errc::unauthenticated, Errc::conflict, Errc::invalid_params, Errc::rate_limited,
                          Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "GET", .pattern = "/admin/join-tokens", .handler = bound(&list_tokens, enrolment),
       .policy = policies::manage_nodes, .needs_writer = true,
       .doc = {.id = "listJoinTokens", .tag = "Access", .summary = "List join tokens, without their secrets",
               .response = R"({"type": "object", "required": ["tokens"], "properties": {
                 "tokens": {"type": "array", "items": {"type": "object",
                 "required": ["id", "uses_left", "expires"], "properties": {"id": {"type": "string"},
                 "purpose": {"type": "string"}, "uses_left": {"type": "integer"},
                 "expires": {"type": "string", "format": "date-time"}, "ephemeral": {"type": "boolean"},
                 "dial_out": {"type": "boolean"}, "no_calls": {"type": "boolean"},
                 "coordinator": {"type": "boolean"}, "replace": {"type": "string"}, "labels": {"type": "object"}}}}}})",
               .errors = {Errc::unavailable}}},
      {.verb = "POST", .pattern = "/admin/join-tokens", .handler = std::bind_front(&issue_join_token, std::cref(node), enrolment),
       .policy = policies::manage_nodes, .needs_writer = true, .accepts_idempotency_key = true,
       .doc = {.id = "createJoinToken", .tag = "Access", .summary = "Create a join token",
               .body = R"({"type": "object", "properties": {"uses": {"type": "integer", "minimum": 1,
                 "maximum": 10000, "default": 1}, "ttl_seconds": {"type": "integer", "minimum": 1,
                 "maximum": 2592000, "default": 3600}, "ephemeral": {"type": "boolean", "default": false,
                 "description": "Machines that join with it are removed from the inventory automatically."},
                 "labels": {"type": "object", "additionalProperties": {"type": "string"},
                 "description": "The labels of the machines that join with it."},
                 "coordinator": {"type": "boolean", "default": false, "description":
                 "The machine becomes a coordinator and gets the key of the CA. The default lifetime is then 600 s."},
                 "dial_out": {"type": "boolean", "default": false, "description": "It may be used through a hub."},
                 "no_calls": {"type": "boolean", "default": false,
                 "description": "With dial_out: the machines may call no other node."},
                 "replace": {"type": "string",
                 "description": "The name of the machine that the joining one replaces."}}})",
               .example = R"({"uses": 40, "ttl_seconds": 86400})",
               .response = R"({"type": "object", "required": ["token", "id", "uses", "expires_in"],
                 "properties": {"token": {"type": "string"}, "id": {"type": "string"},
                 "hub_loss": {"$ref": "#/components/schemas/HubLoss"},
                 "secrets_granted": {"type": "array", "items": {"type": "string"}},
                 "uses": {"type": "integer"}, "expires_in": {"type": "integer"}, "coordinator": {"type": "boolean"},
                 "dial_out": {"type": "boolean"}, "no_calls": {"type": "boolean"},
                 "ephemeral": {"type": "boolean"}, "replace": {"type": "string"}, "labels": {"type": "object"}}})",
               .errors = {Errc::invalid_params, Errc::node_not_found, Errc::conflict, Errc::unavailable,
                          Errc::audit_unavailable}}},
      {.verb = "DELETE", .pattern = "/admin/join-tokens/{id}", .handler = bound(&revoke_token, enrolment),
       .policy = policies::manage_nodes, .needs_writer = true,
       .doc = {.id = "deleteJoinToken", .tag = "Access", .summary = "Revoke a join token",
               .parameters = {{"id", "join_token_id"}},
               .response = R"({"type": "object", "required": ["revoked"],
                 "properties": {"revoked": {"type": "string"}}})",
               .errors = {Errc::not_found, Errc::unavailable, Errc::audit_unavailable}}},
  });
  // clang-format on
}

}  // namespace p2p
