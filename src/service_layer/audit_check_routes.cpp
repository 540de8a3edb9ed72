// POST /peer/audit: another node reports the head of its audit log to this one, its witness.
// POST /admin/nodes/{id}/audit/acknowledge: an administrator accepts the faults of a node's log. Another node gets the order
// through POST /peer/audit/acknowledge.
#include "service_layer/audit_start.hpp"
#include "service_layer/audit_view.hpp"
#include "service_layer/commands/forwarded_command.hpp"

namespace p2p {
namespace {

constexpr const char* acknowledge_action = "audit.acknowledge";
constexpr std::size_t max_reason_bytes = 500;

AuditView::Done audit_responder(ApiContext& api, const Request& request, HttpExchange& exchange) {
  return [&api, &exchange, request_copy = copy_request(request)](const Result<Value>& done) {
    done ? respond_json(api, **request_copy, exchange, *done)
         : respond_error(api, **request_copy, exchange, done.error());
  };
}

void witness_audit_head(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<Value> body = json::parse(request.http.body, api.settings.json);
  if (!body) return respond_error(api, request, exchange, body.error());
  api.node.audit().witness(request.caller->subject, *body, audit_responder(api, request, exchange));
}

/// A body whose member `reason` is a text.
Result<Value> read_acknowledgement(const ApiContext& api, const Request& request) {
  Result<Value> body = json::parse(request.http.body, api.settings.json);
  if (!body) return body;
  const Value& reason = (*body)["reason"];
  if (!reason.is_string() || reason.as_string().empty() || reason.as_string().size() > max_reason_bytes)
    return fail(Errc::invalid_request, "reason: expected a text of 1 to 500 bytes that explains the gap");
  return body;
}

void acknowledge_audit(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<Value> body = read_acknowledgement(api, request);
  if (!body) return respond_error(api, request, exchange, body.error());
  const std::string node(request.path_params[0].substr(0, 128)), reason = (*body)["reason"].as_string();
  const bool is_here = node == api.settings.self.node_id;
  if (auto allowed = is_here ? Result<void>() : check_may_forward(api); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  if (!is_start_recorded(api, request, exchange, acknowledge_action, node)) return;
  AuditEvent event = make_audit_event(request, acknowledge_action, node);
  if (is_here)
    return api.node.audit().acknowledge(std::move(event), reason, audit_responder(api, request, exchange));
  event.params = Value{{"reason", reason}};
  api.node.audit().forward_acknowledgement(
      node, *request.caller, reason,
      [&api, &exchange, request_copy = copy_request(request), event](Result<Value> done) {
        respond_when_recorded(api, request_copy, exchange, event, std::move(done));
      });
}

/// Needs no record of its start: writing the record is all that it changes.
void acknowledge_audit_for_peer(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<Value> body = read_acknowledgement(api, request);
  Result<CallerPtr> by = body ? read_actor((*body)["actor"]) : fail(body.error());
  if (by && (*by)->role != Role::admin)
    by = fail(Errc::forbidden, "this needs role admin", Value{{"reason", "role"}});
  if (!by) return respond_error(api, request, exchange, by.error());
  api.node.audit().acknowledge(
      forwarded_audit_event(request, acknowledge_action, api.settings.self.node_id, *std::move(by)),
      (*body)["reason"].as_string(), audit_responder(api, request, exchange));
}

}  // namespace

std::vector<Route> audit_check_routes() {
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/admin/nodes/{id}/audit/acknowledge", .handler = &acknowledge_audit,
       .policy = policies::manage_nodes, .accepts_idempotency_key = true,
       .doc = {.id = "acknowledgeAuditGap", .tag = "Administration",
               .summary = "Accept the faults of a node's audit log",
               .description = "Records the reason and the faults in that log, so that system.verify_audit "
                              "passes again.",
               .body = R"({"type": "object", "required": ["reason"],
                 "properties": {"reason": {"type": "string", "minLength": 1, "maxLength": 500}}})",
               .example = R"({"reason": "restored from a backup"})",
               .response = R"({"type": "object",
                 "required": ["node_id", "acknowledged", "has_more", "witnesses"], "properties": {
                 "node_id": {"type": "string"},
                 "acknowledged": {"type": "array", "items": {"type": "string"}},
                 "has_more": {"type": "boolean"}, "witnesses": {"type": "array", "items": {"type": "string"}},
                 "unchecked": {"type": "string"}}})",
               .errors = {Errc::node_not_found, Errc::node_unreachable, Errc::unavailable,
                          Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/peer/audit", .handler = &witness_audit_head, .policy = policies::peer},
      {.verb = "POST", .pattern = "/peer/audit/acknowledge", .handler = &acknowledge_audit_for_peer,
       .policy = policies::peer_with_scope("admin:nodes")},
  };
  // clang-format on
}

}  // namespace p2p
