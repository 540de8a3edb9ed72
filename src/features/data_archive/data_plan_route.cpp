#include "data_archive/data_plan_route.hpp"

#include "data_archive/archive_risks.hpp"
#include "data_archive/data_plan.hpp"
#include "feature/deployed_data.hpp"
#include "feature/maintenance.hpp"
#include "framework/service_registry.hpp"
#include "model/method_path.hpp"
#include "model/rights.hpp"
#include "service_layer/change_route.hpp"

namespace p2p {
namespace {

Result<DataPlanRequest> read_plan_request(const DataArchiveContext& node, std::string_view service,
                                          const Query& query) {
  if (!is_service_name(service) || service == "system")
    return fail(Errc::invalid_params,
                "service: expected the name of a service with a data folder, such as db");
  DataPlanRequest request{.service = std::string(service), .node = std::string(query.get("node"))};
  const std::string_view operation = query.get("operation");
  if (operation == "restore")
    request.operation = DataOperation::restore;
  else if (operation == "live-backup")
    request.operation = DataOperation::live_backup;
  else if (query.has("operation") && operation != "backup")
    return fail(Errc::invalid_params, "operation: expected backup, live-backup or restore");
  if (node.services.find_folder(service) != nullptr || node.services.find(service) != nullptr)
    request.own_node = node.peers.self();
  request.has_release = std::bind_front(node.deployed_data->has_release_command, request.service);
  return request;
}

Result<DataPlan> checked_plan(const DataArchiveContext& node, const Availability& now,
                              const DataPlanRequest& request) {
  Result<DataPlan> plan = plan_data_transfer(now, request);
  if (!plan) return plan;
  plan->risks = transfer_risks(node, request.operation == DataOperation::restore, plan->service, plan->node);
  if (plan->node == node.peers.self()) return plan;
  const ClusterViewPtr machines = node.peers.machines();
  const ClusterMember* const machine = machines->find(plan->node);
  if (machine == nullptr) return fail(Errc::node_not_found, "no node " + plan->node.substr(0, 255));
  if (!machine->is_living())
    return fail(Errc::node_unreachable, plan->node + ": the machine is off or unreachable");
  return plan;
}

/// An owner is refused here, because the move would fail only after the data has been replaced.
Result<DataPlan> plan_for(const CallerPtr& user, const DataArchiveContext& node, Result<DataPlan> plan) {
  if (!plan) return plan;
  if (auto admitted = node.peers.rights().admit_to_service(user, Role::admin, plan->service, {plan->node});
      !admitted)
    return fail(admitted.error());
  if (plan->needs_move && user->role != Role::admin)
    return fail(Errc::forbidden,
                "restoring on " + plan->node + " moves the copy there, which requires the admin role",
                Value{{"reason", "role"}});
  return plan;
}

void respond_with_plan(DataArchiveContext& node, ApiContext& api, const Request& request,
                       HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  auto respond = document_responder<DataPlan>(api, request, exchange);
  const Result<DataPlanRequest> asked = read_plan_request(node, request.path_params[0], *query);
  if (!asked) return respond(fail(asked.error()));
  if (auto admitted = node.peers.rights().admit_to_service(request.caller, Role::admin, asked->service, {});
      !admitted)
    return respond(fail(admitted.error()));
  node.maintenance->survey([&node, respond, user = request.caller, asked = *asked](const Availability& now) {
    respond(plan_for(user, node, checked_plan(node, now, asked)));
  });
}

}  // namespace

void add_data_plan_route(DataArchiveContext& node) {
  Route route{.verb = "GET",
              .pattern = "/data-plans/{service}",
              .handler = bound(&respond_with_plan, node),
              .policy = policies::for_owners(policies::manage_nodes),
              .query = {"operation", "node"}};
  route.doc = {
      .id = "planDataTransfer",
      .tag = "Administration",
      .summary = "Plan a backup or restore of a service's data, which then uses a channel",
      .parameters = {{"service", "data_service"}, {"operation", "data_operation"}, {"node", "data_node"}}};
  route.doc.response_type = &DataPlan::document;
  route.doc.errors = {Errc::invalid_params, Errc::service_not_found, Errc::node_not_found,
                      Errc::node_unreachable, Errc::conflict};
  node.add_routes({route});
}

}  // namespace p2p
