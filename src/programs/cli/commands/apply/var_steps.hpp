// The requests that make the cluster's variables match [[vars.NAME]]. None of them reads, sets or removes a secret.
//
// Pure. Threads: any.
#pragma once

#include "cli/commands/apply/var_entries.hpp"

namespace p2p {

/// Adds the variables to both models, and the commands for the secrets that the cluster lacks.
void describe_variables(const ListedVariables& listed, const KnownVariables& known, PlanInput& input);

[[nodiscard]] Result<void> plan_variables(const ListedVariables& listed, const KnownVariables& known,
                                          const PlanInput& input, ApplyPlan& plan);

/// Reports the machines that the entries select and that are off, have not joined, or are among `unreachable`.
void add_absent_var_machines(const VarEntries& entries, const std::vector<std::string>& unreachable,
                             const ClusterModel& model, ApplyPlan& plan);

}  // namespace p2p
