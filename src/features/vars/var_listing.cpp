// The document of GET /vars: the entries, where they apply, and which versions the services use.
#include <algorithm>

#include "vars/cluster_vars.hpp"

namespace p2p {
namespace {

/// One row for jobs, and one for each service.
Array explain_var(const VarEntry& entry, const VarEntries& own, const std::string& machine) {
  constexpr const char* ranks[] = {"", "it selects all machines", "its labels or globs match",
                                   "it names the machine"};
  std::vector<std::string> readers = entry.services;
  readers.emplace_back();
  Array rows;
  for (const std::string& service : readers) {
    const auto chosen = choose_var(own, machine, entry.name, service);
    const bool applies = chosen && (*chosen)->key() == entry.key();
    rows.push_back({{"service", service.empty() ? Value() : Value(service)},
                    {"applies", applies},
                    {"reason", applies  ? ranks[entry.rank_on(machine)]
                               : chosen ? "overridden by " + (*chosen)->selection.selection_text()
                                        : chosen.error().message()}});
  }
  return rows;
}

Value describe_var_use(const VarReport::Use& use, const VarEntries& own, const std::string& machine) {
  const VarEntry* const wanted = choose_var(own, machine, use.name, use.service).value_or(nullptr);
  const bool differs = wanted == nullptr || wanted->version != use.version;
  return {{"node_id", machine},
          {"service", use.service},
          {"name", use.name},
          {"selection", wanted == nullptr ? Value() : Value(wanted->selection.selection_text())},
          {"version", use.version == 0 ? Value() : Value(use.version)},
          {"problem", use.problem.empty() && differs ? "it uses another version than the coordinator has"
                                                     : use.problem}};
}

}  // namespace

Value var_listing(const VarTable& table, const std::vector<RuleMachine>& machines, const VarReports& reports,
                  const std::string& service, bool explains) {
  Array vars, uses, silent;
  const VarEntries explained = explains ? table.entries_on(machines.front()) : VarEntries();
  for (const VarEntry& entry : table.entries) {
    if (!entry.is_for(service)) continue;
    const auto count = std::ranges::count_if(machines, std::bind_front(&Rule::selects, &entry.selection));
    if (explains && count == 0) continue;
    vars.push_back(entry.describe().set("machines", count));
    if (explains) vars.back().set("readers", explain_var(entry, explained, machines.front().id));
  }
  for (const RuleMachine& machine : machines) {
    const VarEntries own = table.entries_on(machine);
    if (const auto report = reports.find(machine.id); report != reports.end() && report->second) {
      for (const VarReport::Use& use : report->second->uses)
        if (service.empty() || use.service == service) uses.push_back(describe_var_use(use, own, machine.id));
    } else if (std::ranges::any_of(own, [&](const VarEntry& entry) {
                 return entry.is_for(service) && !entry.services.empty();
               })) {
      silent.emplace_back(machine.id);
    }
  }
  return {{"vars", std::move(vars)},
          {"uses", std::move(uses)},
          {"unreachable", std::move(silent)},
          {"change", table.changes.empty() ? Value() : table.changes.back().describe()}};
}

}  // namespace p2p
