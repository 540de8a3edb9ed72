#include "cli/commands/apply/var_entries.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/commands/apply/file_errors.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/toml_files.hpp"
#include "model/documents/fields.hpp"
#include "model/selection_arguments.hpp"
#include "model/var_name.hpp"
#include "vars/var_request.hpp"

namespace p2p {
namespace {

constexpr std::array listed_var_fields{
    field<&ListedVar::entry, &VarEntry::selection, &Selection::nodes>(
        "nodes", "Names or globs; for a secret, only names or `*`"),
    field<&ListedVar::entry, &VarEntry::selection, &Selection::labels>("labels",
                                                                       "`KEY=GLOB`; all must match"),
    field<&ListedVar::entry, &VarEntry::services>("for",
                                                  "The services that read it; jobs may read any entry"),
    field<&ListedVar::value>("value", "A plain value").omit_empty().expected("a text in quotes"),
    field<&ListedVar::entry, &VarEntry::is_secret>(
        "secret", "Instead of `value`, which then comes from `var set` or `var import`"),
    field<&ListedVar::batch>("batch", "Machines per batch, as a number or a percentage; 25% by default")
        .omit_empty(),
    field<&ListedVar::healthy_for>("healthy_for_ms", "How long a batch must stay healthy; 5000 by default")
        .omit_empty(),
    field<&ListedVar::entry, &VarEntry::reloads>("reload",
                                                 "Reloads the services, so that their start tries a change")};

bool is_exact_var_term(const std::string& term) { return term.find_first_of("*?[]!") == std::string::npos; }

/// Makes the checks of POST /vars, which also sorts the lists.
Result<ListedVar> read_listed_var(const std::string& name, const TomlNode& node) {
  const std::string object = "variable " + name;
  Result<ListedVar> listed = read_entry<ListedVar>(node, object);
  if (!listed) return listed;
  const bool is_secret = listed->entry.is_secret;
  if (is_secret && listed->value)
    return invalid_at(*node.find("value"), object +
                                               ": the value of a secret must not be in the file; remove it, "
                                               "and give a new one to `p2p_admin var set`");
  if (!is_secret && !listed->value) return invalid_at(node, object + ": expected a value, or secret = true");
  if (listed->entry.selection.empty())
    return invalid_at(node,
                      object + R"(: it selects no machines; add labels or nodes, or nodes = ["*"] for all)");
  if (auto valid = check_no_empty_selector(&node, object); !valid) return fail(valid.error());
  Value body = listed->rollout_options();
  for (const char* member : {"nodes", "labels", "for"})
    if (const TomlNode* const given = node.find(member)) body.set(member, given->value);
  body.set("set", Array(1, Value{{"name", name}, {"value", listed->value.value_or("")}, {"secret", false}}));
  const Result<VarRequest> request = from_request<VarRequest>(body);
  if (!request) return invalid_at(node, object, request.error());
  listed->entry = request->entries.front();
  listed->entry.is_secret = is_secret;
  listed->node = &node;
  for (const std::string& term : listed->entry.selection.nodes)
    if (is_secret && term != "*" && !term.starts_with('!') && !is_exact_var_term(term))
      return invalid_at(*node.find("nodes"),
                        object + ": a machine that joins could choose a name that matches " + term +
                            ", and receive the secret; use exact names or labels");
  return listed;
}

}  // namespace

constinit const DocumentType ListedVar::document = document_type<ListedVar>(listed_var_fields);

Value ListedVar::rollout_options() const {
  Value options = Value::object();
  if (batch) options.set("batch", batch->to_value());
  if (healthy_for) options.set("healthy_for_ms", healthy_for->count());
  if (entry.reloads) options.set("reload", true);
  return options;
}

KnownVariables KnownVariables::of(const Value& listing) {
  KnownVariables known;
  for (std::size_t i = 0; i < listing["vars"].size(); ++i) {
    VarEntry entry = readable_part<VarEntry>(listing["vars"][i]);
    entry.value = string_or_empty(listing["vars"][i]["value"]);
    VarEntries& same_name = known.entries[entry.name];
    put_var(same_name, std::move(entry));
  }
  for (std::size_t i = 0; i < listing["uses"].size(); ++i) {
    const Value& use = listing["uses"][i];
    if (const std::string problem = string_or_empty(use["problem"]);
        !problem.empty() && (!use["version"].is_null() || use["running"] == Value(true)))
      known.unapplied[string_or_empty(use["name"])].push_back(
          {string_or_empty(use["node_id"]), string_or_empty(use["service"]), problem});
    if (use["selection"].is_string() && !string_or_empty(use["problem"]).empty())
      known.awaited.insert(string_or_empty(use["name"]));
    known.uses[string_or_empty(use["name"])][string_or_empty(use["node_id"])].insert(
        string_or_empty(use["service"]));
  }
  for (std::size_t i = 0; i < listing["skipped"].size(); ++i)
    known.skipped.push_back(string_or_empty(listing["skipped"][i]));
  for (std::size_t i = 0; i < listing["unreachable"].size(); ++i)
    known.unreachable.push_back(string_or_empty(listing["unreachable"][i]));
  return known;
}

const VarEntries& KnownVariables::named(const std::string& name) const {
  static const VarEntries none;
  const auto found = entries.find(name);
  return found == entries.end() ? none : found->second;
}

Result<ListedVariables> read_listed_variables(const TomlNode& section) {
  if (!section.is_table)
    return invalid_at(section, "vars: expected entries with headings such as [[vars.DB_HOST]]");
  ListedVariables all;
  for (const TomlNode& variable : section.members) {
    if (!is_var_name(variable.key))
      return invalid_at(variable, fmt::format("vars: expected a name of {}", var_name_rule));
    if (auto valid = check_table_list(variable, "vars." + variable.key); !valid) return fail(valid.error());
    ListedVariable& own = all[variable.key];
    own.node = &variable;
    for (const TomlNode& item : variable.items) {
      const Result<ListedVar> listed = read_listed_var(variable.key, item);
      if (!listed) return fail(listed.error());
      if (const auto [first, is_new] = own.entries.emplace(listed->entry.key(), *listed); !is_new)
        return invalid_at(
            item, fmt::format("variable {}: the entry in line {} has the same selectors; keep one of them",
                              variable.key, first->second.node->key_position.line));
    }
  }
  return all;
}

std::string var_entry_text(const VarEntry& entry) {
  std::string text = "\n[[vars." + toml_key(entry.name) + "]]\n";
  const auto add_list = [&text](const char* member, const std::vector<std::string>& terms) {
    if (!terms.empty())
      text += fmt::format("{} = {}\n", member, toml_line(Value(Array(terms.begin(), terms.end()))));
  };
  add_list("nodes", entry.selection.nodes);
  add_list("labels", entry.selection.labels);
  add_list("for", entry.services);
  return text + (entry.is_secret ? "secret = true" : "value = " + readable_toml(Value(entry.value))) + '\n';
}

std::string var_command_text(std::string_view verb, const VarEntry& entry) {
  return fmt::format("p2p_admin var {} {} {}", verb, entry.name, selection_arguments(entry.selection));
}

std::set<const NodeRow*> machines_of_var(const VarEntry& entry, const ClusterModel& model) {
  std::set<const NodeRow*> selected;
  const auto add = [&](const NodeRow* row) {
    if (row != nullptr && entry.selection.selects({row->id, row->labels})) selected.insert(row);
  };
  if (const auto& names = entry.selection.nodes;
      !names.empty() && std::ranges::all_of(names, is_exact_var_term))
    for (const std::string& id : names) add(model.find_machine(id));
  else
    for (const NodeRow& row : model.machines) add(&row);
  return selected;
}

std::vector<std::string> unjoined_machines(const VarEntry& entry, const ClusterModel& model) {
  std::vector<std::string> ids;
  for (const std::string& term : entry.selection.nodes)
    if (is_exact_var_term(term) && model.find_machine(term) == nullptr) ids.push_back(term);
  return ids;
}

}  // namespace p2p
