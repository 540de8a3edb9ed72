// Sends the requests of a plan, alone or in batches, and awaits each. It stops at the first failure, and undoes nothing.
#pragma once

#include <optional>

#include "cli/commands/apply/file_section.hpp"

namespace p2p {

/// Adds the warnings of the steps, and those of the routes' dry runs, such as the services that would lose ready copies. Each dry
/// run sees the cluster as it is now. Call it before `run_plan`, since it also decides which steps may share a batch.
void add_impact_warnings(ApplyPlan& plan, const ApplyConnection& connection);

/// For --keep-available: refuses the steps that would take a service's last ready copy, and holds back what depends on them.
void refuse_outages(ApplyPlan& plan, const ApplyConnection& connection);

struct PlanRun {
  std::size_t done = 0;          ///< the steps that have succeeded
  std::optional<Error> error{};  ///< of the next one
  ApplyPlan outcome{};           ///< the machines that lack a change, and warnings
};

[[nodiscard]] PlanRun run_plan(const ApplyPlan& plan, const ApplyConnection& connection);

}  // namespace p2p
