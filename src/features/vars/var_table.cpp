#include "vars/var_table.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "model/documents/fields.hpp"
#include "model/var_name.hpp"

namespace p2p {
namespace {

std::vector<VarRow> shown_changed_vars(const VarChange& change) {
  std::vector<VarRow> rows;
  for (VarEntry entry : change.entries) {
    entry.is_withheld = true;
    rows.push_back({std::move(entry)});
  }
  return rows;
}

constexpr std::array var_machine_fields{
    field<&VarChange::Machine::id>("node_id").required(),
    field<&VarChange::Machine::is_reader>("reads").required(),
    field<&VarChange::Machine::state>("state").required().one_of(
        "waiting|trying|passed|settling|applied|restored|untouched|failed|offline"),
    field<&VarChange::Machine::note>("note").required(),
    field<&VarChange::Machine::instance>("instance").required(),
    field<&VarChange::Machine::stops_first>("stops_first").omit_empty().only_in_storage(),
    field<&VarChange::Machine::is_roaming>("roaming", "The change is `done` although this machine is off")
        .omit_empty()};

constexpr std::array var_change_fields{
    field<&VarChange::id>("change_id").required(),
    computed<&VarChange::status>("status",
                                 "`incomplete`: it is stored, but a machine is off or has not applied it")
        .one_of("planned|running|done|incomplete|undone"),
    field<&VarChange::phase>("phase").required().one_of("trying|settling|ended"),
    field<&VarChange::error>("error", "Why it is undone").required(),
    field<&VarChange::by>("by").required(),
    field<&VarChange::batch>("batch").required(),
    field<&VarChange::healthy_for>("healthy_for_ms").required(),
    field<&VarChange::entries>("vars").required().only_in_storage(),
    computed<&shown_changed_vars>("vars").only_in_responses(),
    field<&VarChange::machines>("nodes").required(),
    field<&VarChange::credential>("credential").only_in_storage()};

constexpr std::array var_change_page_fields{
    embedded<&VarChangePage::change>(),
    field<&VarChangePage::warnings>("warnings").omit_empty(),
    field<&VarChangePage::notes>("notes", "When it starts: remarks that describe no harm").omit_empty(),
    field<&VarChangePage::stalled>("stalled", "Why it cannot continue at present").omit_empty(),
    field<&VarChangePage::waits_for>("waits_for",
                                     "A machine that needs more than a few seconds, and what it is doing")
        .omit_empty(),
    field<&VarChangePage::digest>("digest", "When it starts: what `if_match` must be once it is accepted")
        .omit_empty()};

constexpr std::array var_table_fields{field<&VarTable::version>("version").required(),
                                      field<&VarTable::entries>("vars").required(),
                                      field<&VarTable::changes>("changes").required()};

std::string key_of_var_row(const Value& row) {
  const std::string name = name_member(row);
  return is_var_name(name) ? name + ' ' + row["selection"].as_string() : "";
}

}  // namespace

constinit const DocumentType VarChange::Machine::document = document_type<Machine>(var_machine_fields);
constinit const DocumentType VarChange::document = document_type<VarChange>(var_change_fields);
constinit const DocumentType VarChangePage::document =
    document_type<VarChangePage>(var_change_page_fields, {"VariableChange"});
constinit const DocumentType VarTable::document = document_type<VarTable>(var_table_fields);

/// The machines are sorted by id, as in the view that they come from.
bool VarChange::is_tried_on(const std::string& machine) const {
  const auto found = std::ranges::lower_bound(machines, machine, {}, &Machine::id);
  return phase == Phase::trying && found != machines.end() && found->id == machine &&
         found->state != State::waiting;
}

bool VarChange::is_undone_later_on(const std::string& machine) const {
  const auto found = std::ranges::lower_bound(machines, machine, {}, &Machine::id);
  return phase == Phase::settling && found != machines.end() && found->id == machine &&
         found->state == State::passed;
}

std::string VarChange::title() const { return fmt::format("{} version {}", var_names_text(entries), id); }

std::string_view VarChange::status() const {
  if (is_only_planned) return "planned";
  if (phase != Phase::ended) return "running";
  if (!error.empty()) return "undone";
  const auto is_done = [](const Machine& machine) {
    return machine.state == State::applied || (machine.state == State::offline && machine.is_roaming);
  };
  return std::ranges::all_of(machines, is_done) ? "done" : "incomplete";
}

const VarChange* VarTable::running() const {
  return changes.empty() || changes.back().phase == VarChange::Phase::ended ? nullptr : &changes.back();
}

VarEntries VarTable::skipped_vars() const {
  VarEntries all;
  for (const KeptValue& row : entries.skipped)
    if (Result<VarEntry> entry = from_response<VarEntry>(row.value)) put_var(all, *std::move(entry));
  return all;
}

std::vector<std::string> VarTable::skipped_on(const std::string& machine) const {
  if (entries.skipped.empty()) return {};
  VarTable rest;
  rest.entries.skipped = entries.skipped;
  if (const VarChange* const change = running(); change != nullptr && change->is_tried_on(machine))
    for (const VarEntry& entry : change->entries) rest.put(entry);
  return skipped_var_names(rest.entries);
}

VarEntries VarTable::entries_on(const RuleMachine& machine) const {
  VarEntries own;
  for (const VarEntry& entry : entries)
    if (entry.selection.selects(machine)) own.push_back(entry);
  if (const VarChange* const change = running(); change != nullptr && change->is_tried_on(machine.id))
    for (const VarEntry& entry : change->entries)
      if (entry.selection.selects(machine)) put_var(own, entry);
  const std::vector<std::string> skipped = skipped_on(machine.id);
  std::erase_if(own, [&](const VarEntry& entry) { return is_var_skipped(skipped, entry.name); });
  return own;
}

void VarTable::put(const VarEntry& entry) {
  put_var(entries, entry);
  remove_skipped(*this, "variable " + entry.key());
}

void VarTable::decide(std::string error) {
  using State = VarChange::State;
  VarChange& change = changes.back();
  for (VarEntry& entry : change.entries) {
    if (error.empty()) put(entry);
    entry.value.clear();
  }
  for (VarChange::Machine& machine : change.machines) {
    if (!error.empty() && machine.state == State::waiting)
      machine.state = State::untouched;
    else
      machine.state = !error.empty() && machine.stops_first ? State::passed : State::settling;
  }
  change.phase = change.machines.empty() ? VarChange::Phase::ended : VarChange::Phase::settling;
  change.error = std::move(error);
}

std::vector<TableRows> VarTable::rows() { return {{"vars", "variable", &key_of_var_row}}; }

void VarTable::reconcile(const VarTable& replica) {
  std::map<std::string, std::int64_t> stamps;
  for (const VarEntry& entry : replica.entries) stamps[entry.key()] = entry.stamp;
  for (VarEntry& entry : entries)
    if (const std::int64_t other = stamps[entry.key()]; other > entry.stamp) entry.stamp = other + 1;
}

}  // namespace p2p
