// POST /peer/audit: another node reports the head of its audit log to this one, its witness.
// POST /admin/nodes/{id}/audit/acknowledge: an administrator accepts the faults of a node's log. Another node gets the order
// through POST /peer/audit/acknowledge, and a dry run through POST /peer/audit/faults.
#include "model/documents/fields.hpp"
#include "records/records.hpp"
#include "service_layer/dry_run.hpp"

namespace p2p {
namespace {

constexpr const char* acknowledge_action = "audit.acknowledge";
constexpr std::int64_t max_reason_bytes = 500;

constexpr PeerRoute acknowledge_route{.verb = "POST",
                                      .pattern = "/peer/audit/acknowledge",
                                      .scope = "admin:nodes",
                                      .timeout = std::chrono::minutes(10)};  // as for system.verify_audit
constexpr PeerRoute audit_faults_route{.verb = "POST",
                                       .pattern = "/peer/audit/faults",
                                       .scope = "admin:nodes",
                                       .timeout = acknowledge_route.timeout};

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
  const Preview preview = preview_of(change.call());
  const auto done = [change, node, preview](const Result<AcknowledgedFaults>& found) {
    if (found && preview)
      for (const std::string& fault : found->faults)
        preview->add("audit log of " + node, fault, "unacknowledged", "acknowledged");
    finishing(change, preview)(found);
  };
  if (node == call.api.settings.self.node_id) {
    if (preview) return checks.find_faults(done);
    call.handler_records_outcome = true;
    return checks.acknowledge(call.event, change.body().reason, change);
  }
  call.event.params = to_request(change.body());
  call.api.node.peers().request(
      preview ? audit_faults_route : acknowledge_route,
      {.node = node,
       .body = to_request(change.body()).set("actor", forwarded_actor(*call.request.caller)),
       .purpose = "audit acknowledge"},
      [node, change, done](const Result<Value>& response) {
        if (response) return done(from_response<AcknowledgedFaults>(*response));
        change.done(fail(response.error()));
      });
}

/// Needs no record of its start: writing the record is all that it changes.
void acknowledge_for_peer(AuditChecks& checks, const std::string& self, bool is_dry_run, const PeerCall& call,
                          NodeDone reply) {
  const auto body = from_request<AcknowledgeRequest>(call.body);
  Result<AuditEvent> event = body ? forwarded_event(call, acknowledge_action, self) : fail(body.error());
  if (!event) return reply(fail(event.error()));
  if (event->caller->role != Role::admin)
    return reply(fail(Errc::forbidden, "this requires the admin role", Value{{"reason", "role"}}));
  const auto done = [respond = copyable(std::move(reply))](const Result<AcknowledgedFaults>& faults) {
    respond(faults ? Result<Value>(to_response(*faults)) : fail(faults.error()));
  };
  if (is_dry_run) return checks.find_faults(done);
  checks.acknowledge(*std::move(event), body->reason, done);
}

}  // namespace

void add_audit_check_routes(NodeContext& node, AuditChecks& checks) {
  node.peers.handle(AuditWitnesses::route, [&checks](const PeerCall& call, NodeDone reply) {
    checks.witness(call.from.subject, call.body, copyable(std::move(reply)));
  });
  node.peers.handle(acknowledge_route,
                    std::bind_front(&acknowledge_for_peer, std::ref(checks), node.facts.node_id, false));
  node.peers.handle(audit_faults_route,
                    std::bind_front(&acknowledge_for_peer, std::ref(checks), node.facts.node_id, true));
  // clang-format off
  node.add_routes({change_route<AcknowledgeRequest, AcknowledgedFaults>(
      {.verb = "POST", .pattern = "/admin/nodes/{id}/audit/acknowledge", .policy = policies::manage_nodes,
       .query = {"dry_run"}, .accepts_idempotency_key = true,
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
