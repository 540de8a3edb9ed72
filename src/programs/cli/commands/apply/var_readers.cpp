#include "cli/commands/apply/var_readers.hpp"

#include <algorithm>
#include <utility>

#include "vars/var_table.hpp"

namespace p2p {

ReadVariable::ReadVariable(const ClusterModel& model, std::string name, std::string service)
    : name_(std::move(name)),
      service_(std::move(service)),
      is_skipped_(is_var_skipped(model.skipped_variables, name_)) {
  for (const ClusterModel::Variable& each : model.variables)
    if (each.name == name_ && std::ranges::count(each.services, service_) > 0)
      entries_.push_back({.name = name_, .selection = each.selection, .services = {service_}});
}

std::string ReadVariable::entry_on(const NodeRow& machine) const {
  const RuleMachine labelled{machine.id, machine.labels};
  VarEntries own;
  for (const VarEntry& entry : entries_)
    if (entry.selection.selects(labelled)) own.push_back(entry);
  const auto chosen = choose_var(own, machine.id, name_, service_);
  return chosen ? (*chosen)->key() : std::string();
}

bool ReadVariable::is_missing_on(const NodeRow& machine) const {
  return !is_skipped_ && entry_on(machine).empty();
}

bool ReadVariable::follows_labels_of(const std::string& id, const PlanInput& input) const {
  const NodeRow* const now = input.now.find_machine(id);
  const NodeRow* const future = input.future.find_machine(id);
  return now != nullptr && future != nullptr && now->labels != future->labels &&
         entry_on(*now) != entry_on(*future);
}

}  // namespace p2p
