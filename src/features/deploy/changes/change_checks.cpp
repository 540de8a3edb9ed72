#include "deploy/changes/change_checks.hpp"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "deploy/plans/program_plan.hpp"
#include "fleet/format_permit.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {

Result<void> check_program(const DeploymentTable& table, const Deployment& next) {
  if (!next.programs.contains(next.rollout.package) || next.rollout.is_rolling_back) return {};
  return check_relay_is_free(next, table);
}

Result<void> permit_failover(const ClusterContext& self, const DeploymentTable& table, const Deployment& next,
                             bool is_dry_run) {
  const Deployment* const current = table.find(next.service);
  const Failover before = current != nullptr ? current->failover() : Failover();
  if (!next.has_short_failover() || before.setting < default_failover) return {};
  if (auto checked = check_format_5(self.leadership, self.state); !checked)
    return fail(checked.error().code(), "failover: " + checked.error().message(), checked.error().detail());
  return is_dry_run ? Result<void>() : raise_format_for_databases(self.state);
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
