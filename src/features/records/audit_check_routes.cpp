// POST /peer/audit: another node reports the head of its audit log to this one, its witness.
// POST /admin/nodes/{id}/audit/acknowledge: an administrator accepts the faults of a node's log. Another node gets the order
// through POST /peer/audit/acknowledge.
#include "records/records.hpp"
#include "service_layer/audit_start.hpp"

namespace p2p {
namespace {

constexpr const char* acknowledge_action = "audit.acknowledge";
constexpr std::size_t max_reason_bytes = 500;

constexpr PeerRoute acknowledge_route{.verb = "POST",
                                      .pattern = "/peer/audit/acknowledge",
                                      .scope = "admin:nodes",
                                      .timeout = std::chrono::minutes(10)};  // as for system.verify_audit

AuditChecks::Done copyable(NodeDone reply) {
  return [shared = std::make_shared<NodeDone>(std::move(reply))](Result<Value> result) {
    (*shared)(std::move(result));
  };
}

Result<std::string> read_reason(const Value& body) {
  const Value& reason = body["reason"];
  if (!reason.is_string() || reason.as_string().empty() || reason.as_string().size() > max_reason_bytes)
    return fail(
        Errc::invalid_request,
        "reason: expected a string of 1 to 500 bytes that explains why audit records are missing or changed");
  return reason.as_string();
}

void acknowledge_audit(AuditChecks& checks, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<Value> body = read_body(api, request);
  const Result<std::string> reason = body ? read_reason(*body) : fail(body.error());
  if (!reason) return respond_error(api, request, exchange, reason.error());
  const std::string node(request.path_params[0].substr(0, 128));
  const bool is_here = node == api.settings.self.node_id;
  if (auto allowed = api.node.leadership().check_may_order(); !allowed && !is_here)
    return respond_error(api, request, exchange, allowed.error());
  if (!is_start_recorded(api, request, exchange, acknowledge_action, node)) return;
  AuditEvent event = make_audit_event(request, acknowledge_action, node);
  if (is_here) return checks.acknowledge(std::move(event), *reason, responder(api, request, exchange));
  event.params = Value{{"reason", *reason}};
  api.node.peers().request(
      acknowledge_route,
      {.node = node,
       .body = {{"reason", *reason}, {"actor", forwarded_actor(*request.caller)}},
       .purpose = "audit acknowledge"},
      [&api, node, event, respond = responder(api, request, exchange)](Result<Value> done) {
        if (!done && done.error().code() == Errc::not_found)
          done = fail(Errc::unavailable, node + ": its release cannot acknowledge gaps; upgrade it first");
        api.node.audit().record_outcome(event, std::move(done), respond);
      });
}

/// Needs no record of its start: writing the record is all that it changes.
void acknowledge_for_peer(AuditChecks& checks, const std::string& self, const PeerCall& call,
                          NodeDone reply) {
  const Result<std::string> reason = read_reason(call.body);
  Result<AuditEvent> event = reason ? forwarded_event(call, acknowledge_action, self) : fail(reason.error());
  if (!event) return reply(fail(event.error()));
  if (event->caller->role != Role::admin)
    return reply(fail(Errc::forbidden, "this requires the admin role", Value{{"reason", "role"}}));
  checks.acknowledge(*std::move(event), *reason, copyable(std::move(reply)));
}

}  // namespace

void add_audit_check_routes(NodeContext& node, AuditChecks& checks) {
  node.peers.handle(AuditWitnesses::route, [&checks](const PeerCall& call, NodeDone reply) {
    checks.witness(call.from.subject, call.body, copyable(std::move(reply)));
  });
  node.peers.handle(acknowledge_route,
                    std::bind_front(&acknowledge_for_peer, std::ref(checks), node.facts.node_id));
  // clang-format off
  node.add_routes({
      {.verb = "POST", .pattern = "/admin/nodes/{id}/audit/acknowledge",
       .handler = bound(&acknowledge_audit, checks), .policy = policies::manage_nodes,
       .accepts_idempotency_key = true,
       .doc = {.id = "acknowledgeAuditGap", .tag = "Administration",
               .summary = "Acknowledge missing or changed records in a node's audit log",
               .description = "Records your reason, and which records are missing or "
                              "changed, in that log, so that system.verify_audit passes again.",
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
  });
  // clang-format on
}

}  // namespace p2p
