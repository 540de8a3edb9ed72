#include "vars/var_table.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/json.hpp"

namespace p2p {
namespace {

constexpr std::array<std::string_view, 3> var_phases{"trying", "settling", "ended"};
constexpr std::array<std::string_view, 9> var_states{"waiting",  "trying",    "passed", "settling", "applied",
                                                     "restored", "untouched", "failed", "offline"};

template <class Enum>
Enum var_word_in(const auto& words, const Value& word) {
  const auto* const found = std::ranges::find(words, word.as_string());
  if (found == words.end()) throw Error(Errc::invalid_params, "unknown state");
  return static_cast<Enum>(found - words.begin());
}

VarChange read_var_change(const Value& stored) {
  VarChange change{.id = stored["change_id"].as_int(),
                   .by = stored["by"].as_string(),
                   .credential = stored["credential"],
                   .entries = read_stored_vars(stored["vars"]),
                   .batch = static_cast<std::size_t>(stored["batch"].as_int()),
                   .healthy_for = std::chrono::milliseconds(stored["healthy_for_ms"].as_int()),
                   .phase = var_word_in<VarChange::Phase>(var_phases, stored["phase"]),
                   .error = stored["error"].as_string()};
  for (const Value& row : stored["nodes"].as_array())
    change.machines.push_back({row["node_id"].as_string(), row["reads"].as_bool(),
                               var_word_in<VarChange::State>(var_states, row["state"]),
                               row["note"].as_string(), row["instance"].as_string()});
  return change;
}

}  // namespace

/// The machines are sorted by id, as in the view that they come from.
bool VarChange::is_tried_on(const std::string& machine) const {
  const auto found = std::ranges::lower_bound(machines, machine, {}, &Machine::id);
  return phase == Phase::trying && found != machines.end() && found->id == machine &&
         found->state != State::waiting;
}

std::string VarChange::title() const { return fmt::format("{} version {}", var_names_text(entries), id); }

Value VarChange::describe() const {
  Array vars, nodes;
  for (const VarEntry& entry : entries) vars.push_back(entry.describe().set("value", nullptr));
  for (const Machine& machine : machines)
    nodes.push_back({{"node_id", machine.id},
                     {"reads", machine.is_reader},
                     {"state", var_states.at(static_cast<std::size_t>(machine.state))},
                     {"note", machine.note},
                     {"instance", machine.instance}});
  const bool is_everywhere =
      std::ranges::count(machines, State::applied, &Machine::state) == std::ssize(machines);
  return {{"change_id", id},
          {"status", phase != Phase::ended ? "running"
                     : !error.empty()      ? "undone"
                     : is_everywhere       ? "done"
                                           : "incomplete"},
          {"phase", var_phases.at(static_cast<std::size_t>(phase))},
          {"error", error},
          {"by", by},
          {"batch", batch},
          {"healthy_for_ms", healthy_for.count()},
          {"vars", std::move(vars)},
          {"nodes", std::move(nodes)}};
}

const VarChange* VarTable::running() const {
  return changes.empty() || changes.back().phase == VarChange::Phase::ended ? nullptr : &changes.back();
}

VarEntries VarTable::entries_on(const RuleMachine& machine) const {
  VarEntries own;
  for (const VarEntry& entry : entries)
    if (entry.selection.selects(machine)) own.push_back(entry);
  if (const VarChange* const change = running(); change != nullptr && change->is_tried_on(machine.id))
    for (const VarEntry& entry : change->entries)
      if (entry.selection.selects(machine)) put_var(own, entry);
  return own;
}

void VarTable::decide(std::string error) {
  using State = VarChange::State;
  VarChange& change = changes.back();
  for (VarEntry& entry : change.entries) {
    if (error.empty()) put_var(entries, entry);
    entry.value.clear();
  }
  for (VarChange::Machine& machine : change.machines)
    machine.state = !error.empty() && machine.state == State::waiting ? State::untouched : State::settling;
  change.phase = change.machines.empty() ? VarChange::Phase::ended : VarChange::Phase::settling;
  change.error = std::move(error);
}

std::vector<TableRows> VarTable::rows() {
  return {{"vars", "variable",
           [](const Value& row) { return row["name"].as_string() + ' ' + row["selection"].as_string(); }}};
}

void VarTable::reconcile(const VarTable& copy) {
  std::map<std::string, std::int64_t> stamps;
  for (const VarEntry& entry : copy.entries) stamps[entry.key()] = entry.stamp;
  for (VarEntry& entry : entries)
    if (const std::int64_t other = stamps[entry.key()]; other > entry.stamp) entry.stamp = other + 1;
}

std::string VarTable::serialise() const {
  Array all;
  for (const VarChange& change : changes)
    all.push_back(
        change.describe().set("vars", stored_vars(change.entries)).set("credential", change.credential));
  return json::dump(Value{{"version", version}, {"vars", stored_vars(entries)}, {"changes", std::move(all)}});
}

/// The error quotes nothing of the text.
Result<VarTable> VarTable::parse(std::string_view text) try {
  const Value document = json::parse(text, {.values = max_bytes / 8}).value_or(Value());
  VarTable table{static_cast<std::uint64_t>(document["version"].as_int()),
                 read_stored_vars(document["vars"])};
  for (const Value& change : document["changes"].as_array()) table.changes.push_back(read_var_change(change));
  return table;
} catch (const Error&) {
  return fail(Errc::parse_error, "the table of variables is damaged");
}

}  // namespace p2p
