// Coordinators: their state for administrators, and their routes.
#include <fmt/format.h>

#include "access/access.hpp"
#include "access/change_outcome.hpp"
#include "access/coordinators.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/audit_start.hpp"

namespace p2p {
namespace {

void list_coordinators(const Coordinators* coordinators, ApiContext& api, const Request& request,
                       HttpExchange& exchange) {
  if (coordinators == nullptr)
    return respond_error(api, request, exchange,
                         Error(Errc::unavailable, "a cluster in local mode has no writer and no standby")
                             .with("hint", "start the coordinator with --listen 0.0.0.0"));
  respond_json(api, request, exchange, coordinators->report());
}

void recover_coordinator(Coordinators* coordinators, ApiContext& api, const Request& request,
                         HttpExchange& exchange) {
  constexpr const char* action = "coordinators.recover";
  if (coordinators == nullptr) return list_coordinators(coordinators, api, request, exchange);
  const std::string& self = api.settings.self.node_id;
  if (!is_start_recorded(api, request, exchange, action, self)) return;
  coordinators->recover([&api, respond = responder(api, request, exchange),
                         event = make_audit_event(request, action, self)](Result<Value> done) {
    api.node.audit().record_outcome(event, with_change_outcome(std::move(done)), respond);
  });
}

}  // namespace

Value Coordinators::report() const {
  const ClusterViewPtr machines = parts_.node.peers.machines();
  std::vector<AccessTable::Coordinator> all = parts_.store.table()->coordinators();
  for (const ClusterMember& member : machines->members())
    if (member.role() == "coordinator" && !member.is_dropped &&
        parts_.store.table()->roster.members.empty() && (all.empty() || member.is_living()))
      all = {{member.id, member.endpoint.text()}};
  Value rows = Value::array();
  for (const AccessTable::Coordinator& coordinator : all)
    rows.push_back(Value{{"node_id", coordinator.node_id},
                         {"address", coordinator.address},
                         {"role", rows.size() == 0 ? "writer" : "standby"},
                         {"status", is_alive(coordinator.node_id) ? "running" : "off"}});
  return Value{{"coordinators", std::move(rows)}};
}

/// Only coordinators report them: when none runs, `status` says so anyway.
std::vector<std::string> Coordinators::problems() const {
  const auto other = partner();
  const Leadership& leadership = parts_.node.leadership;
  if (!other || (is_alive(other->node_id) && leadership.check_may_order())) return {};
  if (leadership.check_may_write())
    return {fmt::format(
        "the standby coordinator {0} is off or unreachable, so no node could take over from this one; "
        "start it again, or remove it: p2p_admin coordinators rm {0}",
        other->node_id)};
  if (leadership.is_standby())
    return {fmt::format(
        "the writer {} is off or unreachable, so users, labels and deployments cannot be changed, machines "
        "cannot join, and certificates are not renewed; start it again or, if it is lost for good, run: "
        "p2p_admin coordinators recover",
        other->node_id)};
  return {fmt::format(
      "this node is no longer a coordinator of the cluster; it exits when {} has saved its changes to "
      "users and revocations",
      other->node_id)};
}

void Coordinators::add_metrics(MetricsText& text) const {
  if (parts_.node.facts.role != "coordinator") return;
  bool is_writer = true;
  for (const AccessTable::Coordinator& coordinator : parts_.store.table()->coordinators())
    text.gauge("p2p_coordinator_up",
               "Whether each coordinator of a cluster with a standby runs, as this one sees it",
               is_alive(coordinator.node_id) ? 1 : 0,
               {{"coordinator", coordinator.node_id},
                {"duty", std::exchange(is_writer, false) ? "writer" : "standby"}});
}

void add_coordinator_routes(NodeContext& node, Coordinators* coordinators) {
  node.peers.handle(Coordinators::route, [coordinators](const PeerCall& call, NodeDone reply) {
    reply(coordinators == nullptr ? fail(no_users()) : coordinators->exchange(call));
  });
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/cluster/coordinators", .handler = bound(&list_coordinators, coordinators),
       .policy = policies::read_cluster,
       .doc = {.id = "listCoordinators", .tag = "Access", .summary = "List the writer and the standby coordinator",
               .response = R"({"type": "object", "required": ["coordinators"], "properties": {
                 "coordinators": {"type": "array", "items": {"type": "object",
                 "required": ["node_id", "address", "role", "status"], "properties": {
                 "node_id": {"type": "string"}, "address": {"type": "string"},
                 "role": {"type": "string", "enum": ["writer", "standby"]},
                 "status": {"type": "string", "enum": ["running", "off"]}}}}}})",
               .errors = {Errc::unavailable}}},
      {.verb = "POST", .pattern = "/admin/coordinators/recover", .handler = bound(&recover_coordinator, coordinators),
       .policy = policies::manage_access,
       .doc = {.id = "recoverCoordinator", .tag = "Access", .summary = "Make the standby coordinator the writer",
               .description = "Send it to the standby. It removes the earlier writer from the cluster.",
               .response = R"({"type": "object", "required": ["writer", "removed", "confirmed", "unreachable"],
                 "properties": {"writer": {"type": "string"}, "removed": {"type": "array", "items": {"type": "string"}},
                 "confirmed": {"type": "integer"}, "unreachable": {"type": "array", "items": {"type": "string"}},
                 "unsaved": {"type": "array", "items": {"type": "object"}}}})",
               .errors = {Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
  });
  // clang-format on
}

}  // namespace p2p
