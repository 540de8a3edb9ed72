// Holds back the steps that would do harm, or make no sense, while an object of the file is refused (ADR 0081).
//
// Pure. Threads: any.
#pragma once

#include "bridge/node_selector.hpp"
#include "cli/commands/apply/plan.hpp"

namespace p2p {

/// The names of things in StepDependencies.
[[nodiscard]] inline std::string labels_dependency(const std::string& machine) {
  return "labels of " + machine;
}
[[nodiscard]] inline std::string variable_dependency(const std::string& name) { return "variable " + name; }

/// The machines that enter or leave a selection when they get the file's labels, as dependencies.
struct RelabelledMachines {
  std::set<std::string> entering{}, leaving{};

  /// `select` must be resolved.
  [[nodiscard]] static RelabelledMachines of(const NodeSelector& select, const PlanInput& input);
  [[nodiscard]] std::set<std::string> all() const;
};

/// The same for the member `labels` of a request, which is null, a term or a list of terms.
[[nodiscard]] std::set<std::string> labels_needed_by(const Value& terms, const PlanInput& input);

/// Turns the steps that must wait for `plan.refused` into remainders. It can be repeated after further refusals.
void hold_back_steps(ApplyPlan& plan);

}  // namespace p2p
