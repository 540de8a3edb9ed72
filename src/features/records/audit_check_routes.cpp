// POST /peer/audit: another node reports the head of its audit log to this one, its witness.
// POST /admin/nodes/{id}/audit/acknowledge: an administrator accepts the faults of a node's log. Another node gets the order
// through POST /peer/audit/acknowledge.
#include "model/documents/fields.hpp"
#include "records/records.hpp"
#include "service_layer/change_route.hpp"

namespace p2p {
namespace {

constexpr const char* acknowledge_action = "audit.acknowledge";
constexpr std::int64_t max_reason_bytes = 500;

constexpr PeerRoute acknowledge_route{.verb = "POST",
                                      .pattern = "/peer/audit/acknowledge",
                                      .scope = "admin:nodes",
                                      .timeout = std::chrono::minutes(10)};  // as for system.verify_audit

AuditChecks::Done copyable(NodeDone reply) {
  return [shared = std::make_shared<NodeDone>(std::move(reply))](Result<Value> result) {
    (*shared)(std::move(result));
  };
}

struct AcknowledgeRequest {
  std::string reason{};
  static const DocumentType document;
};
constexpr std::array acknowledge_request_fields{
    field<&AcknowledgeRequest::reason>("reason")
        .required()
        .length(1, max_reason_bytes)
        .expected("a string of 1 to 500 bytes that explains why audit records are missing or changed")};
constinit const DocumentType AcknowledgeRequest::document = document_type<AcknowledgeRequest>(
    acknowledge_request_fields, {.rules = {.invalid_value = Errc::invalid_request, .ignores_unknown = true}});

Result<void> prepare_acknowledgement(const AcknowledgeRequest&, ChangeCall& call) {
  call.event.object = call.path_param().substr(0, 128);
  if (call.event.object == call.api.settings.self.node_id) return {};
  return call.api.node.leadership().check_may_order();
}

void acknowledge_audit(AuditChecks& checks,
                       const RouteChange<AcknowledgeRequest, AcknowledgedFaults>& change) {
  ChangeCall& call = change.call();
  const std::string node = call.event.object;
  if (node == call.api.settings.self.node_id) {
    call.handler_records_outcome = true;
    return checks.acknowledge(call.event, change.body().reason, change);
  }
  call.event.params = to_request(change.body());
  call.api.node.peers().request(
      acknowledge_route,
      {.node = node,
       .body = to_request(change.body()).set("actor", forwarded_actor(*call.request.caller)),
       .purpose = "audit acknowledge"},
      [node, change](const Result<Value>& response) {
        if (response) return change.done(from_response<AcknowledgedFaults>(*response));
        if (response.error().code() != Errc::not_found) return change.done(fail(response.error()));
        change.done(
            fail(Errc::unavailable, node + ": its release cannot acknowledge gaps; upgrade it first"));
      });
}

/// Needs no record of its start: writing the record is all that it changes.
void acknowledge_for_peer(AuditChecks& checks, const std::string& self, const PeerCall& call,
                          NodeDone reply) {
  const auto body = from_request<AcknowledgeRequest>(call.body);
  Result<AuditEvent> event = body ? forwarded_event(call, acknowledge_action, self) : fail(body.error());
  if (!event) return reply(fail(event.error()));
  if (event->caller->role != Role::admin)
    return reply(fail(Errc::forbidden, "this requires the admin role", Value{{"reason", "role"}}));
  checks.acknowledge(*std::move(event), body->reason,
                     [respond = copyable(std::move(reply))](const Result<AcknowledgedFaults>& faults) {
                       respond(faults ? Result<Value>(to_response(*faults)) : fail(faults.error()));
                     });
}

}  // namespace

void add_audit_check_routes(NodeContext& node, AuditChecks& checks) {
  node.peers.handle(AuditWitnesses::route, [&checks](const PeerCall& call, NodeDone reply) {
    checks.witness(call.from.subject, call.body, copyable(std::move(reply)));
  });
  node.peers.handle(acknowledge_route,
                    std::bind_front(&acknowledge_for_peer, std::ref(checks), node.facts.node_id));
  // clang-format off
  node.add_routes({change_route<AcknowledgeRequest, AcknowledgedFaults>(
      {.verb = "POST", .pattern = "/admin/nodes/{id}/audit/acknowledge", .policy = policies::manage_nodes,
       .accepts_idempotency_key = true,
       .doc = {.id = "acknowledgeAuditGap", .tag = "Administration",
               .summary = "Acknowledge missing or changed records in a node's audit log",
               .description = "Records your reason, and which records are missing or "
                              "changed, in that log, so that system.verify_audit passes again.",
               .example = R"({"reason": "restored from a backup"})",
               .errors = {Errc::node_not_found, Errc::node_unreachable, Errc::unavailable}}},
      acknowledge_action, std::bind_front(&acknowledge_audit, std::ref(checks)), &prepare_acknowledgement)});
  // clang-format on
}

}  // namespace p2p
