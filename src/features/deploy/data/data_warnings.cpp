#include "deploy/data/data_warnings.hpp"

#include <algorithm>

#include "fleet/left_data.hpp"
#include "model/value_text.hpp"

namespace p2p {

std::optional<std::string> removed_data_warning(const Deployment* current, const Deployment& next,
                                                const FleetNodes& fleet) {
  if (current == nullptr) return std::nullopt;
  ServiceCopies leaving{.service = next.service, .is_stateful = current->is_stateful() || next.is_stateful()};
  for (const std::string& id : next.rollout.removes)
    if (const FleetNode* const node = find_node(fleet, id))
      leaving.copies.push_back({.node = id, .has_data = node->has_data(*current)});
  return left_data_warning(leaving);
}

std::vector<std::string> nodes_with_data(const Deployment& deployment, const FleetNodes& fleet) {
  std::vector<std::string> ids;
  for (const FleetNode& node : fleet)
    if (node.has_data(deployment)) ids.push_back(node.id);
  for (const std::string& id : deployment.data_nodes)
    if (find_node(fleet, id) == nullptr) ids.push_back(id);
  std::ranges::sort(ids);
  return ids;
}

bool may_miss_data(const Deployment& deployment) {
  return !deployment.package.empty() &&
         (!deployment.data_lost_on.empty() || !deployment.data_left_on.empty());
}

MissedData missed_data(const Deployment& deployment, const NodeRows& rows) {
  if (!may_miss_data(deployment)) return {};
  MissedData missed{.lost_on = deployment.data_lost_on};
  std::vector<std::string_view> holders;
  for (const NodeRow& row : rows)
    if (deployment.is_placed_on(row)) holders.push_back(row.id);
  // Until another machine gets a copy, nothing runs without the data.
  if (holders.empty()) return missed;
  for (const std::string& id : deployment.data_left_on)
    if (std::ranges::count(holders, id) == 0) missed.left_on.push_back(id);
  return missed;
}

std::vector<FeatureProblem> data_problems(const DeploymentTable& table, const NodeRows& rows) {
  std::vector<FeatureProblem> all;
  for (const Deployment& deployment : table.deployments) {
    const MissedData missed = missed_data(deployment, rows);
    if (!missed.lost_on.empty())
      all.push_back(make_problem(ProblemCode::data_lost, {deployment.service, names_text(missed.lost_on)}));
    if (!missed.left_on.empty())
      all.push_back(
          make_problem(ProblemCode::data_left_behind, {deployment.service, names_text(missed.left_on)}));
  }
  return all;
}

}  // namespace p2p
