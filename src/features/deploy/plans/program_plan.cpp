#include "deploy/plans/program_plan.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "model/value_text.hpp"

namespace p2p {

void forget_unused_programs(Deployment& next) {
  std::vector<std::string> needed = next.live_packages();
  for (const Deployment::Release& release : next.history) needed.push_back(release.package);
  if (next.before)
    for (const Deployment::Release& release : next.before->history) needed.push_back(release.package);
  std::erase_if(next.files, [&](const auto& each) { return std::ranges::count(needed, each.first) == 0; });
  std::erase_if(next.programs, [&](const auto& each) { return std::ranges::count(needed, each.first) == 0; });
  for (auto* const packages : {&next.stop_first_packages, &next.stateful_packages, &next.stateless_packages})
    std::erase_if(*packages, [&](const std::string& each) { return std::ranges::count(needed, each) == 0; });
}

bool needs_direct_nodes(const Deployment& deployment, const FleetNodes& fleet) {
  return std::ranges::any_of(deployment.live_programs(), &ProgramFacts::has_port) &&
         std::ranges::any_of(fleet, [&](const FleetNode& node) {
           return !node.row.dials_out && node.is_expected() && deployment.candidates().matches(node.row);
         });
}

Result<void> check_relay_is_free(const Deployment& next, const DeploymentTable& table) {
  const auto own = next.programs.find(next.rollout.package);
  if (own == next.programs.end() || own->second.relay == 0 || next.rollout.is_rolling_back) return {};
  const std::int64_t port = own->second.relay;
  for (const Deployment& other : table.deployments)
    if (other.service != next.service &&
        std::ranges::count(other.live_programs(), port, &ProgramFacts::relay) > 0)
      return fail(
          Error(Errc::conflict, fmt::format("{}: relay port {} already belongs to {}; nothing was changed",
                                            next.service, port, other.service))
              .with("hint", "deploy one of them with another program.relay in its service.toml"));
  return {};
}

std::vector<std::string> port_warnings(const Deployment& next, const DeploymentTable& table) {
  const auto own = next.programs.find(next.rollout.package);
  if (own == next.programs.end() || next.rollout.is_rolling_back) return {};
  std::vector<std::string> warnings;
  const auto warn = [&](std::int64_t port, const Deployment& relayed, const Deployment& fixed) {
    warnings.push_back(
        fmt::format("relay port {0} of {1} is also the fixed port of {2}; they collide where {2} listens on "
                    "127.0.0.1 or all "
                    "addresses beside a relay, so change one of them",
                    port, relayed.service, fixed.service));
  };
  for (const Deployment& other : table.deployments) {
    if (other.service == next.service) continue;
    const auto has = [&](std::int64_t port, auto member) {
      return port != 0 && std::ranges::count(other.live_programs(), port, member) > 0;
    };
    if (has(own->second.relay, &ProgramFacts::fixed_port)) warn(own->second.relay, next, other);
    if (has(own->second.fixed_port, &ProgramFacts::relay)) warn(own->second.fixed_port, other, next);
  }
  return warnings;
}

std::vector<std::string> proxy_problems(const Deployment& deployment, const FleetNodes& fleet) {
  if (std::ranges::none_of(deployment.live_programs(), &ProgramFacts::has_port)) return {};
  std::map<std::string, std::string> causes;
  for (const FleetNode& node : fleet) {
    if (node.is_off) continue;
    // A node's report about itself takes precedence. A missing confirmation matters only to the copies of the node that reports it.
    for (const auto& [id, cause] : node.stale_proxies)
      if (id == node.id || (!causes.contains(id) && deployment.is_placed_on(node.row))) causes[id] = cause;
  }
  std::vector<std::string> problems;
  problems.reserve(causes.size());
  for (const auto& [id, cause] : causes)
    problems.push_back(
        fmt::format("proxies on {} may not reach {}, because their endpoints are out of date: {}", id,
                    deployment.service, cause));
  return problems;
}

std::vector<std::string> program_warnings(const Deployment& next, const FleetNodes& fleet) {
  const auto found = next.programs.find(next.rollout.package);
  if (found == next.programs.end() || next.rollout.is_rolling_back) return {};
  const ProgramFacts& program = found->second;
  std::vector<std::string> warnings, unlisted;
  for (const FleetNode& node : fleet) {
    if (!node.is_expected() || (!next.candidates().matches(node.row) && !next.is_placed_on(node.row)))
      continue;
    if (node.row.dials_out && program.has_port) unlisted.push_back(node.id);
  }
  if (!unlisted.empty())
    warnings.push_back(
        fmt::format("{}: copies on machines that dial out ({}) are never listed as endpoints{}", next.service,
                    names_text(unlisted),
                    next.has_number() && needs_direct_nodes(next, fleet) ? ", so none is placed there" : ""));
  return warnings;
}

}  // namespace p2p
