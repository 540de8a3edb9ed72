// The order in which the entries of one variable change, so that no running service is left without a value in between.
//
// Pure. Threads: any.
#pragma once

#include "cli/commands/apply/var_sources.hpp"

namespace p2p {

/// The change of one entry, which may include its selectors.
struct VarMove {
  std::optional<VarEntry> before{}, after{};
  /// It takes the value from a running service, so it waits until the deployments have been changed and removed.
  bool is_late = false;
};

struct VarTransition {
  const ListedVariable& listed;
  const VarEntries &before, &after;  ///< of this name
  const VarUses& uses;
  const VarSources& sources;
};

/// Refuses entries that would become ambiguous on a machine, and a change for which there is no such order.
[[nodiscard]] Result<std::vector<VarMove>> order_var_moves(const VarTransition& change,
                                                           const PlanInput& input,
                                                           std::vector<std::string>& warnings);

/// Names the running services that have a value before and none after, unless the file also removes them.
void warn_of_lost_var(const VarTransition& change, const PlanInput& input,
                      std::vector<std::string>& warnings);

}  // namespace p2p
