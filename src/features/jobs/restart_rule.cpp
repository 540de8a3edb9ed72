#include "jobs/restart_rule.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace p2p {
namespace {

bool restarts_hub(const std::string& node, const JobMachines& machines) {
  return std::ranges::any_of(machines.central_beside(node),
                             [&](const std::string& id) { return machines[id].is_hub; });
}

bool exclude_each_other(const std::string& one, const std::string& other, const JobMachines& machines) {
  return (!machines.central_beside(one).empty() && !machines.central_beside(other).empty()) ||
         (machines[one].dials_out && restarts_hub(other, machines)) ||
         (machines[other].dials_out && restarts_hub(one, machines));
}

std::optional<StartObstacle> loss_of_majority(const std::string& node, const JobMachines& machines) {
  std::size_t restarted = 0, remaining = 0;
  std::vector<std::string> absent;
  for (const auto& [id, takes_part] : machines.voters()) {
    if (!takes_part || !machines[id].is_up)
      absent.push_back(id);
    else
      ++(machines[id].shares_machine(machines[node]) ? restarted : remaining);
  }
  if (restarted == 0 || 2 * remaining > machines.voters().size()) return std::nullopt;
  return StartObstacle{
      fmt::format("its restart would leave {} of {} coordinators, which is no majority{}", remaining,
                  machines.voters().size(),
                  absent.empty() ? "" : fmt::format(" (missing: {})", fmt::join(absent, ", "))),
      time_to_reconnect, "check `p2p_admin coordinators`, or accept that with --allow-outage"};
}

}  // namespace

std::vector<std::string> central_nodes(const std::vector<std::string>& selected,
                                       const JobMachines& machines) {
  const auto is_unselected = [&](const std::string& id) { return std::ranges::count(selected, id) == 0; };
  std::multimap<int, std::string> by_turn;
  for (const std::string& id : selected) {
    if (machines[id].is_coordinator)
      by_turn.emplace(id == machines.self() ? 1 : 0, id);
    else if (machines[id].is_hub)
      by_turn.emplace(2, id);
    else if (std::ranges::any_of(machines.central_beside(id), is_unselected))
      by_turn.emplace(3, id);
  }
  std::vector<std::string> ordered;
  ordered.reserve(by_turn.size());
  for (auto& [turn, id] : by_turn) ordered.push_back(std::move(id));
  return ordered;
}

void order_for_restart(std::vector<JobNode>& nodes, const JobMachines& machines) {
  const JobMachine& own = machines[machines.self()];
  const auto is_here = [&](const JobNode& node) { return machines[node.id].shares_machine(own); };
  const bool is_one_machine = std::ranges::all_of(nodes, is_here);
  std::multimap<int, JobNode> by_turn;
  for (JobNode& node : nodes) {
    const bool is_own = node.id == own.id;
    const bool is_central = is_one_machine ? std::ranges::count(machines.central(), node.id) > 0
                                           : !machines.central_beside(node.id).empty();
    node.is_beside_job = !is_one_machine && !is_own && is_here(node);
    const int turn = is_own ? 3 : node.is_beside_job ? 2 : is_central ? 1 : 0;
    node.goes_alone = turn > 0;
    by_turn.emplace(turn, std::move(node));
  }
  nodes.clear();
  for (auto& [turn, node] : by_turn) nodes.push_back(std::move(node));
}

std::optional<StartObstacle> obstacle_to_restart(const std::string& node, const JobMachines& machines,
                                                 const RestartingNodes& restarting) {
  for (const auto& [other, job] : restarting)
    if (other != node && exclude_each_other(node, other, machines))
      return StartObstacle{fmt::format("job {} is restarting {}", job, other)};
  return loss_of_majority(node, machines);
}

}  // namespace p2p
