// POST /admin/removal-plan: what the cluster would lose with some machines. Any node responds, also without a writer.
#include <algorithm>

#include <fmt/format.h>

#include "access/access.hpp"
#include "access/users/rule_texts.hpp"
#include "feature/placements.hpp"
#include "feature/service_impact.hpp"
#include "fleet/hub_loss.hpp"
#include "model/value_text.hpp"
#include "service_layer/api_context.hpp"

namespace p2p {
namespace {

std::string leaving_records_text(const std::string& id, bool has_copy) {
  return fmt::format(
      "the audit records of the calls, commands and file transfers on {0}, and the recordings of its shells, "
      "are stored on "
      "that machine, and leave the cluster with it{1}; to save them, run 'p2p_admin backup FILE' there "
      "before you erase its disk",
      id,
      has_copy ? " (the other coordinators keep its recent records in audit-copies/" + id +
                     ".jsonl); so do the finished jobs that it has run or taken over"
               : "");
}

/// A removed node takes no more orders, and its programs even outlive it. Only a lease ends by itself.
NodeDone with_program_warning(const Placements& placements, const std::set<std::string>& nodes,
                              NodeDone done) {
  std::vector<std::string> folders;
  for (const Placements::Program& program : placements.programs())
    if (std::ranges::any_of(nodes,
                            [&](const std::string& id) { return placements.selects(program.folder, id); }))
      folders.push_back(program.folder);
  if (folders.empty()) return done;
  return [names = names_text(folders), done = std::move(done)](Result<Value> plan) mutable {
    if (!plan) return done(std::move(plan));
    Value warnings = std::as_const(*plan)["warnings"];
    if (!warnings.is_array()) warnings = Value::array();
    warnings.push_back(names +
                       ": programs keep running on a removed machine, unless they are exclusive; "
                       "to stop them, uninstall p2p_admin there, or turn it off");
    plan->set("warnings", std::move(warnings));
    done(std::move(plan));
  };
}

void plan_removal(const AccessContext& node, AccessControl* control, ApiContext& api, const Request& request,
                  HttpExchange& exchange) {
  const auto options = ImpactOptions::read(api, request, exchange);
  if (!options) return;
  const Result<Value> body = read_body(api, request);
  if (!body) return respond_error(api, request, exchange, body.error());
  const Value& names = (*body)["nodes"];
  if (!names.is_array() || names.size() > Inventory::max_machines ||
      !std::ranges::all_of(names.as_array(), &Value::is_string))
    return respond_error(api, request, exchange,
                         Error(Errc::invalid_params, fmt::format("nodes: expected a list of at most {} names",
                                                                 Inventory::max_machines)));
  std::set<std::string> nodes;
  for (const Value& name : names.as_array()) nodes.insert(name.as_string());
  ImpactQuestion question{
      .change = {.stopped = nodes}, .options = *options, .is_urgent = true, .is_plan = true};
  Value plan = Value::object(), records = Value::array();
  if (control != nullptr) {  // in local mode, all records stay on this machine
    const AccessTablePtr table = control->table();
    const ClusterViewPtr machines = api.node.peers().machines();
    const HubLoss loss = HubLoss::of(nodes, *table, *machines);
    loss.add_to(plan);
    question.change.stopped.insert(loss.stranded.begin(), loss.stranded.end());
    if (node.facts.role == "worker")
      plan.set("secrets_unknown", true);
    else if (const auto secrets = secrets_on(node, {nodes.begin(), nodes.end()}); !secrets.empty())
      plan.set("secrets_to_replace", Array(secrets.begin(), secrets.end()));
    for (const std::string& id : nodes)
      if (const ClusterMember* const machine = machines->find(id); machine != nullptr && machine->is_node())
        records.push_back(Value{{"node_id", id},
                                {"message", leaving_records_text(id, table->is_coordinator(id) &&
                                                                         table->coordinators().size() > 1)}});
  }
  plan.set("records", std::move(records));
  assess_impact(node, *node.maintenance, std::move(question),
                with_program_warning(*node.placements, nodes, responder(api, request, exchange)),
                [plan = std::move(plan)](const ServiceImpact&, NodeDone done) { done(plan); });
}

}  // namespace

std::vector<Route> removal_routes(const AccessContext& node, AccessControl* control) {
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/admin/removal-plan", .handler = std::bind_front(&plan_removal, std::cref(node), control),
       .policy = policies::manage_nodes, .query = {"accept", "keep_available"},
       .reads_dry_run = true,
       .doc = {.id = "planRemoval", .tag = "Access", .summary = "Show which services, hubs and records would leave with some machines",
               .description = "Changes nothing, and refuses no risk.",
               .body = R"({"type": "object", "required": ["nodes"],
                 "properties": {"nodes": {"type": "array", "items": {"type": "string"}}}})",
               .example = R"({"nodes": ["dmz1"]})",
               .response = R"({"type": "object", "required": ["records"], "properties": {
                 "hub_loss": {"$ref": "#/components/schemas/HubLoss"},
                 "service_losses": {"$ref": "#/components/schemas/ServiceLosses"}, "warnings": {"type": "array", "items": {"type": "string"}},
                 "secrets_unknown": {"type": "boolean"},
                 "secrets_to_replace": {"type": "array", "items": {"type": "string"}},
                 "records": {"type": "array", "items": {"type": "object",
                 "properties": {"node_id": {"type": "string"}, "message": {"type": "string"}}}}}})",
               .errors = {Errc::invalid_params}}},
  };
  // clang-format on
}

}  // namespace p2p
