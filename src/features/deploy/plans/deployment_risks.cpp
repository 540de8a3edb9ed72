#include "deploy/plans/deployment_risks.hpp"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "deploy/plans/inherited_copies.hpp"
#include "deploy/plans/stateful_plan.hpp"
#include "deploy/plans/update_gap.hpp"
#include "hosting/settings/service_toml.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// A node that still matches loses its copy to a lower number of copies, and one that never did only loses a canary.
std::vector<std::string> deselected_nodes(const Deployment& current, const Deployment& next,
                                          const FleetNodes& fleet) {
  std::vector<std::string> ids = next.rollout.removes;
  std::erase_if(ids, [&](const std::string& id) {
    const NodeRow& row = find_node(fleet, id)->row;
    return (!current.package.empty() && !current.candidates().matches(row)) || next.candidates().matches(row);
  });
  return ids;
}

std::string settings_file_of(const Deployment& deployment, const std::string& package) {
  const auto file = deployment.files.find(package);
  return file == deployment.files.end() ? std::string(service_toml_name) : file->second;
}

bool is_deployed_already(const Deployment& current, const std::string& package) {
  return current.package == package || std::ranges::count(current.canaries | std::views::values, package) > 0;
}

}  // namespace

std::vector<std::string> drained_successors(const Deployment& next, const FleetNodes& fleet) {
  std::vector<std::string> drained;
  bool serves = false;
  for (const FleetNode& node : fleet) {
    const bool is_drained = node.row.state == "draining";
    serves = serves || (!is_drained && node.has_ready(next.service));
    if (node.is_off || (!next.select.matches(node.row) && !next.canaries.contains(node.id))) continue;
    if (!is_drained) return {};
    drained.push_back(node.id);
  }
  return serves ? drained : std::vector<std::string>();
}

Risks deployment_risks(const Deployment* current, const DeploymentRequest& request, const Deployment& next,
                       const FleetNodes& fleet) {
  const std::string& service = next.service;
  const Deployment undeployed = undeployed_row(service);
  const Deployment& known = current != nullptr ? *current : undeployed;
  Risks risks;
  if (std::optional<Risk> data = empty_copy_risk(known, next, fleet)) risks.push_back(*std::move(data));
  if (const std::vector<std::string> ids = deselected_nodes(known, next, fleet); !ids.empty())
    risks.push_back({Risk::Kind::removal, service,
                     fmt::format("these selectors would remove {} from {}{}", service, names_text(ids),
                                 request.is_whole || known.package.empty()
                                     ? ""
                                     : " (omit them to keep its machines, or add --canary to update "
                                       "only the selected ones)")});
  if (known.package.empty()) return risks;
  const std::string before = settings_file_of(*current, current->package),
                    after = settings_file_of(next, request.package);
  if (before != after && !is_deployed_already(*current, request.package))
    risks.push_back(
        {Risk::Kind::removal, service,
         fmt::format("{} runs with the settings of {}, and {} would replace them (another service "
                     "needs its own name)",
                     service, before, after)});
  if (const std::vector<std::string> ids = drained_successors(next, fleet); !ids.empty())
    risks.push_back(
        {Risk::Kind::outage, service,
         fmt::format("{} would run only on drained machines ({}), and get no calls until they are resumed",
                     service, names_text(ids))});
  if (std::optional<UpdateGap> gap = update_gap(current, next, fleet); gap && gap->is_risk)
    risks.push_back({Risk::Kind::outage, service, std::move(gap->text)});
  return risks;
}

}  // namespace p2p
