#include "vars/var_readers.hpp"

#include <algorithm>
#include <map>
#include <ranges>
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

bool is_var_in_use(const VarEntry& entry, const VarReports& reports) {
  return std::ranges::any_of(reports, [&](const auto& report) {
    return report.second && std::ranges::any_of(report.second->uses, [&](const VarReport::Use& use) {
             return use.name == entry.name && entry.is_for(use.service);
           });
  });
}

std::size_t batch_that_keeps_copies(const VarChange& change, const VarReports& reports, std::size_t batch) {
  struct Span {
    std::size_t first, last;  // positions among the machines that read a changed variable
  };
  std::map<std::string, Span> services;
  std::size_t readers = 0;
  for (const VarChange::Machine& machine : change.machines) {
    if (!machine.is_reader) continue;
    for (const VarReport::Use& use : var_uses_on(machine.id, reports))
      if (std::ranges::count(change.entries, use.name, &VarEntry::name) > 0)
        services.try_emplace(use.service, Span{readers, readers}).first->second.last = readers;
    ++readers;
  }
  if (batch >= readers) return batch;  // all at once, as a server and its clients may need it
  const auto is_in_one_batch = [&](const Span& copies) {
    return copies.first != copies.last && copies.first / batch == copies.last / batch;
  };
  while (std::ranges::any_of(std::views::values(services), is_in_one_batch)) --batch;
  return batch;
}

}  // namespace p2p
