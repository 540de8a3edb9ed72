#include "deploy/program_plan.hpp"

#include <fmt/format.h>

#include "model/value_text.hpp"

namespace p2p {
namespace {

std::string gap_warning(const Deployment& next, bool has_port) {
  if (next.is_exclusive())
    return next.service + " is unavailable during each update, because it is exclusive";
  const bool is_single = next.rollout.nodes.size() == 1;
  return fmt::format(
      "{} has {}, so its old version stops before the new one starts, and {} leaves a gap; "
      "to avoid that, use {}{}",
      next.service, has_port ? "a fixed port" : "no port",
      is_single ? "updating its only copy" : "updating all copies at once",
      has_port ? "port = \"auto\" or " : "", is_single ? "a second copy" : "a smaller --batch");
}

}  // namespace

void forget_unused_programs(Deployment& next) {
  std::vector<std::string> needed = next.live_packages();
  for (const Deployment::Release& release : next.history) needed.push_back(release.package);
  if (next.before)
    for (const Deployment::Release& release : next.before->history) needed.push_back(release.package);
  std::erase_if(next.programs, [&](const auto& each) { return std::ranges::count(needed, each.first) == 0; });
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

std::vector<std::string> program_warnings(const Deployment* current, const Deployment& next,
                                          const FleetNodes& fleet) {
  const auto found = next.programs.find(next.rollout.package);
  if (found == next.programs.end() || next.rollout.is_rolling_back) return {};
  const ProgramFacts& program = found->second;
  std::vector<std::string> warnings, unlisted;
  std::size_t holders = 0, candidates = 0;
  for (const FleetNode& node : fleet) {
    if (!node.is_expected() || (!next.candidates().matches(node.row) && !next.is_placed_on(node.row)))
      continue;
    ++candidates;
    if (next.is_placed_on(node.row)) ++holders;
    if (node.row.dials_out && program.has_port) unlisted.push_back(node.id);
  }
  const bool is_first = current == nullptr || current->package.empty();
  if (program.stops_first && next.rollout.steps == 1 && next.rollout.nodes.size() >= holders &&
      (holders == 1 || !is_first))
    warnings.push_back(gap_warning(next, program.has_port));
  if (!unlisted.empty())
    warnings.push_back(
        fmt::format("{}: copies on machines that dial out ({}) are never listed as endpoints{}", next.service,
                    names_text(unlisted),
                    next.has_number() && needs_direct_nodes(next, fleet) ? ", so none is placed there" : ""));
  if (next.has_number() && candidates > holders && (is_first || !current->has_number()))
    warnings.push_back(
        next.service +
        ": a copy that moves to another machine starts with an empty DATA_DIR; if it keeps data "
        "there, select only its machines with --node");
  return warnings;
}

}  // namespace p2p
