#include "deploy/data/data_warnings.hpp"

#include <algorithm>

#include "fleet/left_data.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

bool has_undeclared_data(const Deployment& deployment) {
  return !deployment.package.empty() && !deployment.data_nodes.empty() && !deployment.is_stateful() &&
         !deployment.is_stateless();
}

/// The nodes whose copies have files, although the service does not state `stateful`. A copy that a rollout or a move is
/// replacing does not count.
std::vector<std::string> undeclared_data_nodes(const Deployment& deployment, const NodeRows& rows) {
  std::vector<std::string> ids;
  if (!has_undeclared_data(deployment)) return ids;
  for (const NodeRow& row : rows)
    if (deployment.had_data_on(row.id) && deployment.select.matches(row) && !deployment.move_of(row.id))
      ids.push_back(row.id);
  std::ranges::sort(ids);
  return ids;
}

}  // namespace

std::optional<std::string> removed_data_warning(const Deployment* current, const Deployment& next,
                                                const FleetNodes& fleet) {
  if (current == nullptr || (next.package.empty() ? *current : next).is_stateless()) return std::nullopt;
  ServiceCopies leaving{.service = next.service};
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
  return !deployment.package.empty() && !deployment.is_stateless() &&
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

bool may_have_data_problem(const Deployment& deployment) {
  return may_miss_data(deployment) ||
         (has_undeclared_data(deployment) && (deployment.data_nodes.size() > 1 || !deployment.is_renewed));
}

std::vector<FeatureProblem> data_problems(const Deployment& deployment, const NodeRows& rows) {
  const std::string& service = deployment.service;
  const MissedData missed = missed_data(deployment, rows);
  const std::vector<std::string> pinned = undeclared_data_nodes(deployment, rows);
  std::vector<FeatureProblem> all;
  if (!missed.lost_on.empty())
    all.push_back(
        make_problem(deployment.is_renewed ? ProblemCode::data_lost : ProblemCode::data_loss_inherited,
                     {service, names_text(missed.lost_on)}));
  if (!missed.left_on.empty() && (deployment.is_renewed || all.empty()))
    all.push_back(
        make_problem(deployment.is_renewed ? ProblemCode::data_left_behind : ProblemCode::data_loss_inherited,
                     {service, names_text(missed.left_on)}));
  if (deployment.is_renewed && pinned.size() > 1)
    all.push_back(make_problem(ProblemCode::data_split, {service, names_text(pinned)}));
  if (!deployment.is_renewed && pinned.size() > (deployment.copies ? 0 : 1))
    all.push_back(make_problem(ProblemCode::data_pinned, {service, names_text(pinned)}));
  return all;
}

}  // namespace p2p
