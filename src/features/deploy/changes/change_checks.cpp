#include "deploy/changes/change_checks.hpp"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "deploy/plans/program_plan.hpp"
#include "fleet/format_permit.hpp"
#include "model/protocol_level.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {
namespace {

/// Refuses a key of service.toml that a possible writer or a node of the rollout does not know.
Result<void> check_key_is_known(const ClusterContext& self, const Deployment& next, const FleetNodes& nodes,
                                std::string_view key, int level) {
  for (const FleetNode& node : nodes) {
    const bool may_write = self.leadership.is_networked()
                               ? std::ranges::count(self.leadership.coordinators(), node.id) > 0
                               : !node.is_off;
    if (node.row.level() < level && (may_write || next.rollout.find(node.id) != nullptr))
      return fail(
          Error(Errc::conflict,
                fmt::format("service.toml: p2p_admin on {} is too old for '{}'; nothing was changed", node.id,
                            key))
              .with("hint", "upgrade all coordinators and the selected nodes; in local mode, all nodes"));
  }
  return {};
}

}  // namespace

/// In local mode any node may write the table, and one of protocol level 1 would drop the canaries from it.
Result<void> check_canaries_survive(const ClusterContext& self, const FleetNodes& nodes) {
  const auto older = std::ranges::find_if(
      nodes, [](const FleetNode& node) { return !node.is_off && node.row.level() < canary_level; });
  if (self.leadership.is_networked() || older == nodes.end()) return {};
  return fail(Error(Errc::conflict, "canary: " + older->id + " runs an older p2p_admin; nothing was changed")
                  .with("hint", "restart all nodes of this machine with the new release of p2p_admin"));
}

/// Any coordinator may become the writer, and one of an older release would drop the copies from the table.
Result<void> check_copies_survive(const ClusterContext& self, const Copies& copies, const FleetNodes& nodes) {
  const int level = copies.replace_unhealthy.count() > 0 ? readiness_level : placement_level;
  for (const FleetNode& node : nodes)
    if (node.row.level() < level &&
        (self.leadership.is_networked() ? std::ranges::count(self.leadership.coordinators(), node.id) > 0
                                        : !node.is_off))
      return fail(
          Error(Errc::conflict, "copies: " + node.id + " runs an older p2p_admin; nothing was changed")
              .with("hint", "upgrade all coordinators first; in local mode, all nodes"));
  return {};
}

/// Any coordinator may become the writer, and an older one would drop or ignore the deployment's ProgramFacts.
Result<void> check_program(const ClusterContext& self, const DeploymentTable& table, const Deployment& next,
                           const FleetNodes& nodes) {
  if (!next.programs.contains(next.rollout.package) || next.rollout.is_rolling_back) return {};
  // An older writer would also begin the rollout without its release command.
  const bool has_release = !next.programs.at(next.rollout.package).release.empty();
  const Result<void> known =
      has_release ? check_key_is_known(self, next, nodes, "program.release", release_command_level)
                  : check_key_is_known(self, next, nodes, "program", programs_level);
  return known ? check_relay_is_free(next, table) : known;
}

Result<void> check_stateful_survives(const ClusterContext& self, const Deployment& next,
                                     const FleetNodes& nodes) {
  if (std::ranges::count(next.stateful_packages, next.rollout.package) == 0 || next.rollout.is_rolling_back)
    return {};
  return check_key_is_known(self, next, nodes, "stateful", stateful_level);
}

/// An older writer would grant longer leases than its successor waits for.
Result<void> permit_failover(const ClusterContext& self, const DeploymentTable& table, const Deployment& next,
                             bool is_dry_run) {
  const Deployment* const current = table.find(next.service);
  const Failover before = current != nullptr ? current->failover() : Failover();
  if (!next.has_short_failover() || before.setting < default_failover) return {};
  if (auto checked = check_format_5(self.leadership, self.peers, self.state); !checked)
    return fail(checked.error().code(), "failover: " + checked.error().message(), checked.error().detail());
  return is_dry_run ? Result<void>() : raise_format_for_databases(self.state);
}

void add_format_notes(const ClusterContext& self, const DeploymentTable& table, const Deployment& next,
                      std::vector<std::string>& notes) {
  if (next.copies && table.last_epoch == 0 && state_format(self.state) < databases_format &&
      !self.state.read(format_permit_file))
    notes.emplace_back(
        "the first use of --copies raises the coordinators' state format to 4, which prevents a downgrade to "
        "1.2.0 or earlier");
  if (next.has_short_failover() && state_format(self.state) < databases_format)
    notes.emplace_back(
        "--failover requires state format 5 on the coordinators, which earlier releases cannot read");
}

void add_failover_notes(const ClusterContext& self, const Deployment& next, std::vector<std::string>& notes) {
  if (next.has_short_failover() && self.leadership.is_networked())
    notes.push_back(fmt::format(
        "{} is exclusive, and with this --failover, {} s without a writer (the coordinator that makes "
        "changes) can stop it{}",
        next.service, next.failover().setting / std::chrono::seconds(2),
        self.leadership.store().is_shared() ? ""
                                            : "; with fewer than three coordinators, it then stays down for "
                                              "40 s if the writer has restarted"));
  else if (next.is_exclusive() && self.leadership.is_networked())
    notes.push_back(next.service +
                    " is exclusive, so it stops when its node reaches no writer (the coordinator that "
                    "makes changes) for 30 s");
}

std::optional<std::string> late_replacement_warning(const Deployment& planned) {
  if (!planned.copies || !planned.copies->failover ||
      planned.copies->replace_after <= *planned.copies->failover)
    return std::nullopt;
  constexpr std::chrono::seconds second(1);
  return fmt::format(
      "{}: despite --failover, a lost copy is replaced only after the {} s of its --replace-after; "
      "deploy it with --replace-after {}s",
      planned.service, planned.copies->replace_after / second,
      lease_length(*planned.copies->failover) / second);
}

}  // namespace p2p
