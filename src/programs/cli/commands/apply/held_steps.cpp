#include "cli/commands/apply/held_steps.hpp"

#include <map>
#include <utility>

#include "fleet/broadcast_options.hpp"

namespace p2p {
namespace {

/// What the refused objects and the steps that wait for them rule out. Each thing has the refused object that is the cause.
class Holds {
 public:
  void add(const StepDependencies& held, const std::string& cause) {
    for (const std::string& thing : held.changes) {
      unchanged_.emplace(thing, cause);
      guarded_.emplace(thing, cause);
    }
    for (const std::string& thing : held.guards) guarded_.emplace(thing, cause);
  }

  /// Empty if the step can be taken.
  [[nodiscard]] std::string cause_for(const StepDependencies& step) const {
    for (const std::string& thing : step.changes)
      if (const auto found = guarded_.find(thing); found != guarded_.end()) return found->second;
    for (const std::string& thing : step.needs)
      if (const auto found = unchanged_.find(thing); found != unchanged_.end()) return found->second;
    return {};
  }

 private:
  std::map<std::string, std::string> guarded_, unchanged_;
};

}  // namespace

RelabelledMachines RelabelledMachines::of(const NodeSelector& select, const PlanInput& input) {
  RelabelledMachines machines;
  if (select.labels.empty()) return machines;
  for (const NodeRow& future : input.future.machines) {
    const NodeRow& now = *input.now.find_machine(future.id);
    if (now.labels == future.labels || select.matches(now) == select.matches(future)) continue;
    (select.matches(now) ? machines.leaving : machines.entering).insert(labels_dependency(now.id));
  }
  return machines;
}

std::set<std::string> RelabelledMachines::all() const {
  std::set<std::string> both = entering;
  both.insert(leaving.begin(), leaving.end());
  return both;
}

std::set<std::string> labels_needed_by(const Value& terms, const PlanInput& input) {
  const NodeSelector select{.labels =
                                read_selector_values("labels", terms).value_or(std::vector<std::string>())};
  return RelabelledMachines::of(select, input).all();
}

/// A hold spreads until nothing changes:
///
///  1. The file misspells web-1's label, so no machine would match `shop`. That deployment is refused, and guards web-1's labels.
///  2. The file also moves `db` from db-1 to web-1, by another label. Its deployment needs web-1's labels, so it waits.
///  3. Its copy would stop if db-1 lost its label meanwhile. It guards db-1's labels, so that step waits too.
void hold_back_steps(ApplyPlan& plan) {
  if (plan.refused.empty()) return;
  Holds holds;
  for (const RefusedObject& each : plan.refused) holds.add(each.dependencies, each.object);
  std::vector<std::string> causes(plan.steps.size());
  // A refused object may be meant to replace those that would be removed.
  for (std::size_t i = 0; i < causes.size(); ++i) {
    if (plan.steps[i].phase < ApplyPhase::remove_receivers) continue;
    causes[i] = plan.refused.front().object;
    holds.add({.guards = plan.steps[i].dependencies.guards}, causes[i]);
  }
  for (bool has_spread = true; std::exchange(has_spread, false);)
    for (std::size_t i = 0; i < causes.size(); ++i) {
      if (!causes[i].empty()) continue;
      causes[i] = holds.cause_for(plan.steps[i].dependencies);
      if (causes[i].empty()) continue;
      holds.add(plan.steps[i].dependencies, causes[i]);
      has_spread = true;
    }
  std::vector<ApplyStep> steps = std::exchange(plan.steps, {});
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (causes[i].empty())
      plan.steps.push_back(std::move(steps[i]));
    else
      plan.remainders.push_back(
          {Remainder::Kind::differs, steps[i].title, "it waits until " + causes[i] + " can be applied"});
  }
}

}  // namespace p2p
