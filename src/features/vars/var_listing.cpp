#include "vars/var_listing.hpp"

#include <algorithm>

#include "model/documents/fields.hpp"

namespace p2p {
namespace {

/// One row for jobs, and one for each service.
std::vector<VarRow::Reader> explain_var(const VarEntry& entry, const VarEntries& own,
                                        const std::string& machine, bool is_skipped) {
  constexpr const char* ranks[] = {"", "it selects all machines", "its labels or globs match",
                                   "it names the machine"};
  std::vector<std::string> readers = entry.services;
  readers.emplace_back();
  std::vector<VarRow::Reader> rows;
  for (const std::string& service : readers) {
    const auto chosen =
        is_skipped ? fail(skipped_var_error(entry.name)) : choose_var(own, machine, entry.name, service);
    const bool applies = chosen && (*chosen)->key() == entry.key();
    rows.push_back({service.empty() ? std::nullopt : std::optional(service), applies,
                    applies  ? ranks[entry.rank_on(machine)]
                    : chosen ? "overridden by " + (*chosen)->selection.text()
                             : chosen.error().message()});
  }
  return rows;
}

VarListing::Use describe_var_use(const VarReport::Use& use, const VarEntries& own,
                                 const std::string& machine) {
  const VarEntry* const wanted = choose_var(own, machine, use.name, use.service).value_or(nullptr);
  const bool differs = wanted == nullptr || wanted->version != use.version;
  VarListing::Use row{.machine = machine,
                      .service = use.service,
                      .name = use.name,
                      .problem = use.problem,
                      .is_running = use.is_running};
  if (wanted != nullptr) row.selection = wanted->selection.text();
  if (use.version != 0) row.version = use.version;
  if (use.problem.empty() && differs) row.problem = "it uses another version than the coordinator has";
  return row;
}

constexpr std::array listed_var_use_fields{
    field<&VarListing::Use::machine>("node_id"),
    field<&VarListing::Use::service>("service"),
    field<&VarListing::Use::name>("name"),
    field<&VarListing::Use::selection>("selection"),
    field<&VarListing::Use::version>("version"),
    field<&VarListing::Use::problem>("problem"),
    field<&VarListing::Use::is_running>("running", "The copy runs, whether or not it has this variable")
        .omit_empty()};

constexpr std::array var_listing_fields{
    field<&VarListing::vars>("vars"),
    field<&VarListing::uses>("uses", "The version with which each copy of a service runs"),
    field<&VarListing::unreachable>("unreachable", "Selected machines that have not reported"),
    field<&VarListing::skipped>("skipped",
                                "The names that have an entry which this release cannot read; `*` if unknown")
        .omit_empty(),
    field<&VarListing::change>("change", "The latest change")};

}  // namespace

constinit const DocumentType VarListing::Use::document = document_type<Use>(listed_var_use_fields);
constinit const DocumentType VarListing::document =
    document_type<VarListing>(var_listing_fields, {"Variables"});

VarListing var_listing(const VarTable& table, const std::vector<RuleMachine>& machines,
                       const VarReports& reports, const std::string& service, bool explains) {
  VarListing all{.skipped = skipped_var_names(table.entries)};
  const VarEntries explained = explains ? table.entries_on(machines.front()) : VarEntries();
  for (const VarEntry& entry : table.entries) {
    if (!entry.is_for(service)) continue;
    const auto count =
        std::ranges::count_if(machines, std::bind_front(&Selection::selects, &entry.selection));
    if (explains && count == 0) continue;
    const bool is_same_name = !all.vars.empty() && all.vars.back().entry.name == entry.name;
    all.vars.push_back(
        {entry, count, {}, is_same_name ? all.vars.back().digest : var_digest(table.entries, entry.name)});
    if (!explains) continue;
    const std::string& id = machines.front().id;
    all.vars.back().readers =
        explain_var(entry, explained, id, is_var_skipped(table.skipped_on(id), entry.name));
  }
  for (const RuleMachine& machine : machines) {
    const VarEntries own = table.entries_on(machine);
    if (const auto report = reports.find(machine.id); report != reports.end() && report->second) {
      for (const VarReport::Use& use : report->second->uses)
        if (service.empty() || use.service == service)
          all.uses.push_back(describe_var_use(use, own, machine.id));
    } else if (std::ranges::any_of(own, [&](const VarEntry& entry) {
                 return entry.is_for(service) && !entry.services.empty();
               })) {
      all.unreachable.push_back(machine.id);
    }
  }
  if (!table.changes.empty()) all.change = {table.changes.back()};
  return all;
}

}  // namespace p2p
