// Sends the requests of a plan, alone or in batches, and awaits each. It stops at the first failure, and undoes nothing.
#pragma once

#include <optional>

#include "cli/command_line/accepting.hpp"
#include "cli/commands/apply/file_section.hpp"

namespace p2p {

/// Completes the risks of the steps by dry runs, which see the cluster as it is now. Steps with a risk that neither the user nor
/// the file accepts are refused, and what depends on them is held back. It fails only if the user declines.
///
/// Call it before the other functions, since it also decides which steps may share a batch.
[[nodiscard]] Result<void> refuse_risks(ApplyPlan& plan, const ApplyConnection& connection,
                                        RiskConsent& consent);

/// Adds the warnings of the steps, and those of the routes' dry runs, such as the services that would lose ready copies.
void add_impact_warnings(ApplyPlan& plan, const ApplyConnection& connection);

struct PlanRun {
  std::size_t done = 0;          ///< the steps that have succeeded
  std::optional<Error> error{};  ///< of the next one
  ApplyPlan outcome{};           ///< the machines that lack a change, and warnings
};

/// The node judges each step again, since a copy may have failed after the plan was made.
[[nodiscard]] PlanRun run_plan(const ApplyPlan& plan, const ApplyConnection& connection,
                               RiskConsent& consent);

}  // namespace p2p
