// How machines get into the cluster: join tokens, joining with one, the renewal of certificates, and the inventory.
// Only a coordinator in network mode has these routes; the response to a change is sent when the audit record is on disk.
#include "service_layer/access_view.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/audit_start.hpp"
#include "service_layer/change_outcome.hpp"
#include "service_layer/enrolment_view.hpp"
#include "service_layer/login_guard.hpp"

namespace p2p {
namespace {

using Act = void (*)(EnrolmentView& enrolment, const Request& request, const Value& body,
                     EnrolmentView::Done done);

/// The enrolment view, or sends an error.
EnrolmentView* enrolment_of(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (EnrolmentView* const enrolment = api.node.enrolment()) return enrolment;
  const AccessView* const access = api.node.access();
  respond_error(api, request, exchange,
                access != nullptr
                    ? access->only_coordinator()
                    : Error(Errc::unavailable, "machines can join only a coordinator that they can reach",
                            Value{{"hint", "start it with --listen 0.0.0.0"}}));
  return nullptr;
}

Result<Value> enrolment_body(const ApiContext& api, const Request& request) {
  if (request.http.body.empty()) return Value::object();
  Result<Value> body = json::parse(request.http.body, api.settings.json);
  if (body && !body->is_object()) return fail(Errc::invalid_request, "body: expected an object");
  return body;
}

/// Runs `act` and records it under `action`. Without an `object`, that is the node which the body names.
void run_enrolment(ApiContext& api, const Request& request, HttpExchange& exchange, const char* action,
                   std::string object, Act act) {
  EnrolmentView* const enrolment = enrolment_of(api, request, exchange);
  if (enrolment == nullptr) return;
  const Result<Value> body = enrolment_body(api, request);
  if (!body) return respond_error(api, request, exchange, body.error());
  for (const char* member : {"node_id", "replace"})
    if (const Value& node = (*body)[member]; object.empty() && node.is_string())
      object = node.as_string().substr(0, 64);
  if (!is_start_recorded(api, request, exchange, action, object)) return;
  act(*enrolment, request, *body,
      [&api, &exchange, request_copy = copy_request(request),
       event = make_audit_event(request, action, std::move(object))](Result<Value> done) {
        count_login(api, **request_copy, done ? nullptr : &done.error());
        respond_when_recorded(api, request_copy, exchange, event, with_change_outcome(std::move(done)));
      });
}

void join(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (auto allowed = check_login_rate(api, request); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  run_enrolment(
      api, request, exchange, "node.join", {},
      [](EnrolmentView& enrolment, const Request& joining, const Value& body, EnrolmentView::Done done) {
        enrolment.join(body, *joining.http.client, std::move(done));
      });
}

void renew(ApiContext& api, const Request& request, HttpExchange& exchange) {
  run_enrolment(
      api, request, exchange, "certificate.renew", request.caller->subject,
      [](EnrolmentView& enrolment, const Request& renewing, const Value& body, EnrolmentView::Done done) {
        const TlsPeer* const peer = renewing.http.tls;
        enrolment.renew(*renewing.caller, peer == nullptr ? std::string_view() : peer->serial, body,
                        *renewing.http.client, std::move(done));
      });
}

void issue_join_token(ApiContext& api, const Request& request, HttpExchange& exchange) {
  run_enrolment(api, request, exchange, "join_token.issue", {},
                [](EnrolmentView& enrolment, const Request& issuing, const Value& body,
                   EnrolmentView::Done done) { done(enrolment.issue_join_token(body, *issuing.caller)); });
}

void revoke_token(ApiContext& api, const Request& request, HttpExchange& exchange) {
  run_enrolment(
      api, request, exchange, "join_token.revoke", std::string(request.path_params[0].substr(0, 64)),
      [](EnrolmentView& enrolment, const Request& revoking, const Value&, EnrolmentView::Done done) {
        enrolment.revoke_token(revoking.path_params[0], std::move(done));
      });
}

void exchange_inventory(ApiContext& api, const Request& request, HttpExchange& exchange) {
  EnrolmentView* const enrolment = enrolment_of(api, request, exchange);
  if (enrolment == nullptr) return;
  const Result<Value> body = enrolment_body(api, request);
  const Result<Value> changes =
      body ? enrolment->exchange_inventory(*request.caller, *body) : fail(body.error());
  changes ? respond_json(api, request, exchange, *changes)
          : respond_error(api, request, exchange, changes.error());
}

void list_tokens(ApiContext& api, const Request& request, HttpExchange& exchange) {
  EnrolmentView* const enrolment = api.node.enrolment();
  respond_json(api, request, exchange,
               Value{{"tokens", enrolment == nullptr ? Value::array() : enrolment->tokens()}});
}

}  // namespace

std::vector<Route> enrolment_routes() {
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/auth/join", .handler = &join, .policy = policies::credential,
       .doc = {.id = "joinCluster", .tag = "Access", .summary = "A machine joins with a join token",
               .description = "`p2p_admin worker --join` sends this request.",
               .body = R"({"type": "object"})", .response = R"({"type": "object"})",
               .errors = {Errc::unauthenticated, Errc::conflict, Errc::invalid_params, Errc::rate_limited,
                          Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "GET", .pattern = "/admin/join-tokens", .handler = &list_tokens,
       .policy = policies::manage_nodes,
       .doc = {.id = "listJoinTokens", .tag = "Access", .summary = "Join tokens, without their secrets",
               .response = R"({"type": "object", "required": ["tokens"], "properties": {
                 "tokens": {"type": "array", "items": {"type": "object",
                 "required": ["id", "uses_left", "expires"], "properties": {"id": {"type": "string"},
                 "purpose": {"type": "string"}, "uses_left": {"type": "integer"},
                 "expires": {"type": "string", "format": "date-time"}, "ephemeral": {"type": "boolean"},
                 "replace": {"type": "string"}}}}}})"}},
      {.verb = "POST", .pattern = "/admin/join-tokens", .handler = &issue_join_token,
       .policy = policies::manage_nodes, .accepts_idempotency_key = true,
       .doc = {.id = "createJoinToken", .tag = "Access", .summary = "A token with which machines join",
               .body = R"({"type": "object", "properties": {"uses": {"type": "integer", "minimum": 1,
                 "maximum": 10000, "default": 1}, "ttl_seconds": {"type": "integer", "minimum": 1,
                 "maximum": 2592000, "default": 3600}, "ephemeral": {"type": "boolean", "default": false,
                 "description": "Its machines leave the inventory by themselves."},
                 "replace": {"type": "string",
                 "description": "The name of the machine that the joining one replaces."}}})",
               .example = R"({"uses": 40, "ttl_seconds": 86400})",
               .response = R"({"type": "object", "required": ["token", "id", "uses", "expires_in"],
                 "properties": {"token": {"type": "string"}, "id": {"type": "string"},
                 "uses": {"type": "integer"}, "expires_in": {"type": "integer"},
                 "ephemeral": {"type": "boolean"}, "replace": {"type": "string"}}})",
               .errors = {Errc::invalid_params, Errc::node_not_found, Errc::conflict, Errc::unavailable,
                          Errc::audit_unavailable}}},
      {.verb = "DELETE", .pattern = "/admin/join-tokens/{id}", .handler = &revoke_token,
       .policy = policies::manage_nodes,
       .doc = {.id = "deleteJoinToken", .tag = "Access", .summary = "Make a join token invalid",
               .parameters = {{"id", "join_token_id"}},
               .response = R"({"type": "object", "required": ["revoked"],
                 "properties": {"revoked": {"type": "string"}}})",
               .errors = {Errc::not_found, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/peer/certificate", .handler = &renew,
       .policy = policies::returning_peer},
      {.verb = "POST", .pattern = "/peer/inventory", .handler = &exchange_inventory,
       .policy = policies::peer},
  };
  // clang-format on
}

}  // namespace p2p
