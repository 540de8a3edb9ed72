// The routes with which the CA is replaced.
#include "access/access.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/audit_start.hpp"

namespace p2p {
namespace {

constexpr const char* ca_status_schema =
    R"({"type": "object", "required": ["rotating", "ca_certificates", "unmoved"], "properties": {
  "rotating": {"type": "boolean"}, "ca_certificates": {"type": "string", "description": "All that are trusted, in PEM."},
  "unmoved": {"type": "array", "description": "What the end of the rotation would cut off.", "items": {"type": "object",
  "required": ["id", "kind", "name"], "properties": {"id": {"type": "string"}, "name": {"type": "string"},
  "kind": {"type": "string", "enum": ["coordinator", "machine", "login", "api_key"]}, "running": {"type": "boolean"}}}},
  "cut_off": {"type": "array", "items": {"type": "object"}}, "confirmed": {"type": "integer"},
  "unreachable": {"type": "array", "items": {"type": "string"}},
  "slow": {"type": "array", "items": {"type": "string"}}}})";

/// Otherwise it responds.
bool is_ca_writer(const CaRotation* rotation, ApiContext& api, const Request& request,
                  HttpExchange& exchange) {
  const Result<void> allowed = rotation == nullptr
                                   ? fail(Errc::unavailable, "a cluster in local mode has no CA",
                                          Value{{"hint", "start the coordinator with --listen 0.0.0.0"}})
                                   : api.node.leadership().check_may_write();
  if (!allowed) respond_error(api, request, exchange, allowed.error());
  return allowed.has_value();
}

void show_ca_status(CaRotation* rotation, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (is_ca_writer(rotation, api, request, exchange))
    respond_json(api, request, exchange, rotation->status());
}

NodeDone recording_ca_change(ApiContext& api, const Request& request, HttpExchange& exchange,
                             const char* action) {
  return [&api, respond = responder(api, request, exchange),
          event = make_audit_event(request, action, "ca")](Result<Value> done) mutable {
    if (done && (*done)["cut_off"].is_array()) {
      Value ids = Value::array();
      for (const Value& row : (*done)["cut_off"].as_array()) ids.push_back(row["id"]);
      event.params = Value{{"cut_off", std::move(ids)}};
    }
    api.node.audit().record_outcome(event, std::move(done), respond);
  };
}

void begin_ca_rotation(CaRotation* rotation, ApiContext& api, const Request& request,
                       HttpExchange& exchange) {
  constexpr const char* action = "key.rotate";
  if (!is_ca_writer(rotation, api, request, exchange) ||
      !is_start_recorded(api, request, exchange, action, "ca"))
    return;
  rotation->begin(recording_ca_change(api, request, exchange, action));
}

void finish_ca_rotation(CaRotation* rotation, ApiContext& api, const Request& request,
                        HttpExchange& exchange) {
  constexpr const char* action = "key.retire";
  const Result<Value> body = read_body(api, request);
  if (!body) return respond_error(api, request, exchange, body.error());
  if (!is_ca_writer(rotation, api, request, exchange) ||
      !is_start_recorded(api, request, exchange, action, "ca"))
    return;
  rotation->finish(*body, recording_ca_change(api, request, exchange, action));
}

void confirm_new_ca(CaRotation* rotation, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<Value> body = read_body(api, request);
  if (!body) return respond_error(api, request, exchange, body.error());
  if (is_ca_writer(rotation, api, request, exchange))
    responder(api, request, exchange)(rotation->mark_moved(*request.caller, *body));
}

}  // namespace

void add_ca_routes(NodeContext& node, CaRotation* rotation) {
  node.peers.handle(CaRotation::key_route, [rotation](const PeerCall& call, NodeDone reply) {
    reply(rotation == nullptr ? fail(no_users()) : rotation->send_key(call));
  });
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/admin/ca", .handler = bound(&show_ca_status, rotation),
       .policy = policies::manage_access, .needs_writer = true,
       .doc = {.id = "getCa", .tag = "Access", .summary = "Show the trusted CAs, and what has not moved to a new one",
               .response = ca_status_schema, .errors = {Errc::unavailable}}},
      {.verb = "POST", .pattern = "/admin/ca/rotate", .handler = bound(&begin_ca_rotation, rotation),
       .policy = policies::manage_access, .needs_writer = true,
       .doc = {.id = "rotateCa", .tag = "Access", .summary = "Begin to replace the CA",
               .description = "Both CAs are trusted until `POST /admin/ca/finish`.",
               .response = ca_status_schema, .errors = {Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/ca/finish", .handler = bound(&finish_ca_rotation, rotation),
       .policy = policies::manage_access, .needs_writer = true,
       .doc = {.id = "finishCaRotation", .tag = "Access", .summary = "Stop trusting the old CA",
               .description = "It is refused unless `cut_off` has the id of each row of `unmoved` in `GET /admin/ca`.",
               .body = R"({"type": "object", "properties": {"cut_off": {"type": "array", "items": {"type": "string"}}}})",
               .example = R"({"cut_off": ["machine/web-7"]})", .response = ca_status_schema,
               .errors = {Errc::invalid_params, Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/auth/ca", .handler = bound(&confirm_new_ca, rotation),
       .policy = {.min_role = Role::viewer, .scope = "read:cluster"}, .needs_writer = true,
       .doc = {.id = "confirmCa", .tag = "Access", .summary = "Confirm that a login has saved the new CA",
               .description = "The command line sends this request while the CA is being replaced.",
               .body = R"({"type": "object", "required": ["public_key", "ca_key_hash"], "properties": {
                 "public_key": {"type": "string"}, "ca_key_hash": {"type": "string"}}})",
               .response = R"({"type": "object", "required": ["rotating"], "properties": {"rotating": {"type": "boolean"}}})",
               .errors = {Errc::invalid_params, Errc::conflict, Errc::unavailable}}},
  });
  // clang-format on
}

}  // namespace p2p
