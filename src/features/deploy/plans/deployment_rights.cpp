#include "deploy/plans/deployment_rights.hpp"

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

namespace p2p {

std::vector<std::string> affected_nodes(const Deployment* current, const Deployment& next,
                                        const FleetNodes& fleet) {
  std::set<std::string> ids(next.rollout.removes.begin(), next.rollout.removes.end());
  for (const RolloutNode& node : next.rollout.nodes) ids.insert(node.id);
  const auto add_nodes_of = [&](const Deployment& deployment) {
    if (deployment.package.empty() && !deployment.is_rolling()) return;
    for (const auto& [id, package] : deployment.canaries) ids.insert(id);
    for (const FleetNode& node : fleet)
      if (node.is_expected() &&
          (deployment.select.matches(node.row) || deployment.candidates().matches(node.row)))
        ids.insert(node.id);
  };
  if (!next.rollout.is_canary) {
    add_nodes_of(next);
    if (current != nullptr) add_nodes_of(*current);
  }
  return {ids.begin(), ids.end()};
}

void pin_to_planned_nodes(Deployment& next) {
  if (next.rollout.is_canary) return;  // canaries are stored by id
  next.select = {};
  for (const RolloutNode& node : next.rollout.nodes) next.select.nodes.push_back(node.id);
  if (next.select.nodes.empty()) next.select.nodes = {"!*"};  // an empty selector would mean all
}

void pin_to_selected_nodes(Deployment& next, const FleetNodes& fleet) {
  NodeSelector pinned;
  for (const FleetNode& node : fleet)
    if (next.select.matches(node.row)) pinned.nodes.push_back(node.id);
  if (pinned.nodes.empty()) pinned.nodes = {"!*"};
  next.select = std::move(pinned);
}

bool is_package_of_other_service(const DeploymentTable& table, const std::string& service,
                                 const std::string& package, const MayDeploy& may_deploy) {
  if (std::ranges::count(table.skipped_packages(), package) > 0) return true;
  return std::ranges::any_of(table.deployments, [&](const Deployment& other) {
    return other.service != service &&
           (other.package == package || other.rollout.package == package ||
            std::ranges::count(other.history, package, &Deployment::Release::package) > 0 ||
            std::ranges::count(other.canaries | std::views::values, package) > 0) &&
           !may_deploy(other);
  });
}

}  // namespace p2p
