#include "data_archive/data_plan.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "launcher/data_folder.hpp"
#include "model/documents/fields.hpp"
#include "model/unready_reasons.hpp"
#include "model/value_text.hpp"

namespace p2p {

constexpr std::array data_plan_fields{
    field<&DataPlan::service>("service", "The name of its folder"),
    field<&DataPlan::node>("node_id", "Where to open the channel"),
    field<&DataPlan::needs_move>("needs_move",
                                 "Whether the copy must be moved to that node after the restore"),
    field<&DataPlan::state>("state", "Of the copy on that node; unknown if the service is not deployed")
        .one_of("ready|starting|unready|absent|unknown"),
    field<&DataPlan::reason>("reason", "Why it is not ready"),
    field<&DataPlan::remedy>("remedy", "What to do if it cannot become ready by itself; otherwise empty"),
    field<&DataPlan::steps>("steps", "What will happen, for people"),
    field<&DataPlan::warnings>("warnings"),
    field<&DataPlan::risks>("risks", "What the channel must accept; a restore may find more in the archive")};
constinit const DocumentType DataPlan::document =
    document_type<DataPlan>(data_plan_fields, {.response_name = "DataPlan"});

namespace {

const ServiceCopies* copies_called(const Availability& now, const std::string& name) {
  auto found = std::ranges::find(now.services, name, &ServiceCopies::service);
  if (found == now.services.end())
    found = std::ranges::find_if(now.services, [&](const auto& each) { return each.names.contains(name); });
  return found == now.services.end() ? nullptr : &*found;
}

/// Each copy has data of its own, so the choice must be obvious.
Result<std::string> only_data_node(const ServiceCopies* deployed, const DataPlanRequest& request) {
  if (deployed == nullptr && !request.own_node.empty()) return request.own_node;
  if (deployed == nullptr || deployed->copies.empty())
    return fail(
        Errc::service_not_found,
        request.service +
            ": no machine has a deployed copy; see `p2p_admin deploy ls`, or name the machine with --node");
  std::vector<std::string> all, with_data;
  for (const KnownCopy& copy : deployed->copies) {
    all.push_back(copy.node);
    if (copy.has_data) with_data.push_back(copy.node);
  }
  if (all.size() == 1) return all.front();
  if (with_data.size() == 1 && request.operation != DataOperation::restore) return with_data.front();
  return fail(Errc::invalid_params, fmt::format("{}: each of its copies has its own data; choose one of {} "
                                                "with --node",
                                                request.service, names_text(all, 10)));
}

Result<void> describe_copy(const ServiceCopies& deployed, DataOperation operation, DataPlan& plan) {
  using enum KnownCopy::State;
  const bool is_restore = operation == DataOperation::restore;
  const auto copy = std::ranges::find(deployed.copies, plan.node, &KnownCopy::node);
  if (copy == deployed.copies.end()) {
    plan.state = "absent";
    plan.needs_move = is_restore;
    if (!is_restore || !deployed.is_stateless) return {};
    return fail(Errc::conflict,
                fmt::format("{} has no copy on {}, and does not move with its data, because it has "
                            "`stateful = false`; deploy it there first",
                            plan.service, plan.node));
  }
  if (copy->state == off)
    return fail(Errc::node_unreachable,
                fmt::format("{}: its machine {} is off or unreachable; start it{}", plan.service, plan.node,
                            is_restore ? ", or restore on another one with --node" : ""));
  plan.state = copy->state == ready ? "ready" : copy->state == unready ? "unready" : "starting";
  plan.reason = copy->reason;
  if (plan.reason.starts_with(unready_as_disabled))
    plan.remedy = fmt::format("run `p2p_admin service enable {} --node {}`", plan.service, plan.node);
  if (plan.reason.starts_with(unready_without_variable)) plan.remedy = "set the variable for " + plan.node;
  return {};
}

void warn_of_data_elsewhere(const ServiceCopies& deployed, DataPlan& plan) {
  std::vector<std::string> with_data;
  for (const KnownCopy& copy : deployed.copies)
    if (copy.has_data) with_data.push_back(copy.node);
  if (with_data.empty() || std::ranges::count(with_data, plan.node) > 0) return;
  plan.warnings.push_back(fmt::format("{}: its present data is on {}, not on {}; to save that, use --node {}",
                                      plan.service, names_text(with_data, 10), plan.node, with_data.front()));
}

std::vector<std::string> data_steps(const DataPlan& plan, const DataPlanRequest& request) {
  const DataOperation operation = request.operation;
  const std::string copy = plan.service + " on " + plan.node;
  const std::string stop = "stop " + copy + (plan.state == "ready" ? "" : ", if it is running");
  if (operation == DataOperation::live_backup)
    return {"archive the data of " + copy + " without stopping it; files that change may be inconsistent"};
  if (operation == DataOperation::backup && plan.state == "absent")
    return {fmt::format("archive the data that {} has left on {}", plan.service, plan.node)};
  const bool is_disabled = plan.reason.starts_with(unready_as_disabled);
  if (operation == DataOperation::backup && is_disabled)
    return {"archive the data of " + copy + ", which is disabled and stays stopped"};
  if (operation == DataOperation::backup) return {stop, "archive its data", "start it again"};
  const std::string unpack = "unpack the archive on " + plan.node;
  const std::string replace = fmt::format("replace its data; the former data is set aside in DATA_DIR/{}",
                                          launcher::restore_folder_name);
  std::vector<std::string> steps{unpack};
  if (!is_disabled && !plan.needs_move) steps.push_back(stop);
  steps.push_back(replace);
  if (plan.needs_move)
    steps.push_back(fmt::format("move {} to {}; its present copy stops, and that copy's data stays behind",
                                plan.service, plan.node));
  if (request.has_release(plan.node))
    steps.emplace_back("run its release command on the restored data");
  else if (plan.state == "unknown")
    steps.emplace_back("run its release command on the restored data, if it has one");
  if (!plan.needs_move)
    steps.emplace_back(is_disabled ? "leave it stopped, because it is disabled" : "start it");
  return steps;
}

}  // namespace

Result<DataPlan> plan_data_transfer(const Availability& now, const DataPlanRequest& request) {
  const ServiceCopies* const deployed = copies_called(now, request.service);
  const Result<std::string> node = request.node.empty() ? only_data_node(deployed, request) : request.node;
  if (!node) return fail(node.error());
  DataPlan plan{.service = deployed == nullptr ? request.service : deployed->service,
                .node = *node,
                .state = "unknown"};
  if (deployed != nullptr)
    if (auto described = describe_copy(*deployed, request.operation, plan); !described)
      return fail(described.error());
  plan.steps = data_steps(plan, request);
  if (deployed != nullptr && request.operation != DataOperation::restore)
    warn_of_data_elsewhere(*deployed, plan);
  if (request.operation != DataOperation::live_backup && plan.state == "ready" &&
      std::ranges::none_of(deployed->copies,
                           [&](const KnownCopy& other) { return other.node != plan.node && other.serves(); }))
    plan.warnings.push_back(plan.service + ": no ready copy remains while it is stopped");
  return plan;
}

}  // namespace p2p
