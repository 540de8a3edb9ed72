#include "jobs/restarts/restart_rule.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace p2p {
namespace {

bool restarts_hub(const std::string& node, const JobMachines& machines) {
  return std::ranges::any_of(machines.central_beside(node),
                             [&](const std::string& id) { return machines[id].is_hub; });
}

/// Many machines that dial out may have the same host name, so they are told apart by their nodes.
const std::string& machine_key(const std::string& node, const JobMachines& machines) {
  return machines[node].address.empty() ? node : machines[node].address;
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
      time_to_reconnect, "check `p2p_admin coordinators`, or repeat with --accept cluster"};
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

void expect_same_tunnels(const JobRecord& earlier, JobRecord& retry) {
  for (const JobNode& hub : earlier.nodes) {
    if (hub.tunnels == 0) continue;
    if (const auto again = std::ranges::find(retry.nodes, hub.id, &JobNode::id); again != retry.nodes.end())
      again->tunnels = hub.tunnels;
  }
}

OtherRestarts::OtherRestarts(const RestartingNodes& nodes, const JobMachines& machines) {
  for (const auto& [node, job] : nodes) {
    const StartObstacle obstacle{fmt::format("job {} is restarting {}", job, node)};
    by_machine_.emplace(machine_key(node, machines), obstacle);
    if (!machines.central_beside(node).empty()) of_central_ = obstacle;
    if (restarts_hub(node, machines)) of_hub_ = obstacle;
    if (machines[node].dials_out) of_dial_out_ = obstacle;
  }
}

std::optional<StartObstacle> OtherRestarts::obstacle_for(const std::string& node,
                                                         const JobMachines& machines) const {
  if (const auto same = by_machine_.find(machine_key(node, machines)); same != by_machine_.end())
    return same->second;
  if (of_central_ && !machines.central_beside(node).empty()) return of_central_;
  if (of_dial_out_ && restarts_hub(node, machines)) return of_dial_out_;
  return machines[node].dials_out ? of_hub_ : std::nullopt;
}

Risks cluster_risks(const JobRecord& job, const JobMachines& machines, const RestartingNodes& restarting) {
  const auto is_central = [&](const auto& each) { return !machines.central_beside(each.first).empty(); };
  if (std::ranges::any_of(restarting, is_central)) return {};
  Risks risks;
  for (const JobNode& node : job.nodes) {
    if (node.has_ended() || node.is_awaited()) continue;
    if (const std::optional<StartObstacle> loss = loss_of_majority(node.id, machines))
      risks.push_back({.kind = Risk::Kind::cluster, .text = node.id + ": " + loss->why});
  }
  return risks;
}

std::optional<StartObstacle> obstacle_to_restart(const std::string& node, const JobMachines& machines,
                                                 const OtherRestarts& others) {
  if (auto obstacle = others.obstacle_for(node, machines)) return obstacle;
  return loss_of_majority(node, machines);
}

}  // namespace p2p
