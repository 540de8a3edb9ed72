#include "vars/var_readers.hpp"

#include <span>

#include <fmt/format.h>

#include "model/var_type.hpp"

namespace p2p {
namespace {

std::span<const VarReport::Use> var_uses_on(const std::string& machine, const VarReports& reports) {
  const auto report = reports.find(machine);
  if (report == reports.end() || !report->second) return {};
  return report->second->uses;
}

}  // namespace

std::vector<ChangedVarUse> changed_var_uses(const VarTable& before, const VarTable& after,
                                            const VarRequest::Cluster& cluster) {
  std::vector<ChangedVarUse> changed;
  for (const RuleMachine& machine : cluster.machines) {
    const auto uses = var_uses_on(machine.id, cluster.reports);
    if (uses.empty()) continue;
    const VarEntries had = before.entries_on(machine), has = after.entries_on(machine);
    for (const VarReport::Use& use : uses) {
      const VarEntry* const old = choose_var(had, machine.id, use.name, use.service).value_or(nullptr);
      const VarEntry* const chosen = choose_var(has, machine.id, use.name, use.service).value_or(nullptr);
      if (chosen == nullptr ||
          (old != nullptr && old->selection == chosen->selection && old->stamp == chosen->stamp))
        continue;
      changed.push_back(
          {machine.id, use, find_var(after.entries, *chosen), old == nullptr || old->value != chosen->value});
    }
  }
  return changed;
}

Result<void> check_var_types(const std::vector<ChangedVarUse>& uses) {
  for (const ChangedVarUse& each : uses)
    if (const auto type = var_type_named(each.use.type); type && !typed_var_value(*type, each.chosen->value))
      return fail(
          Errc::invalid_params,
          fmt::format("{}: the value of this entry is not {}, which {} on {} requires; set another value",
                      each.chosen->key(), var_type_rule(*type), each.use.service, each.machine));
  return {};
}

Result<void> check_no_reader_missed(const VarEntry& entry, const VarRequest::Cluster& cluster) {
  for (const RuleMachine& machine : cluster.machines) {
    if (!entry.selection.selects(machine)) continue;
    for (const VarReport::Use& use : var_uses_on(machine.id, cluster.reports))
      if (use.name == entry.name && use.is_running)
        return fail(
            Errc::conflict,
            fmt::format("{0}: this is a new entry without --for, so {1} on {2} would keep its present value; "
                        "give the selectors that `p2p_admin var ls` shows, add --for {1}, or add --force "
                        "if only jobs are to get it",
                        entry.key(), use.service, machine.id));
  }
  return {};
}

}  // namespace p2p
