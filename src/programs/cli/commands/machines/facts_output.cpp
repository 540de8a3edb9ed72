#include "cli/commands/machines/facts_output.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/json/json.hpp"
#include "cli/output/csv.hpp"
#include "cli/output/lists.hpp"

namespace p2p {
namespace {

/// The keys of a document, and the values of a machine in their order.
class FactColumns {
 public:
  explicit FactColumns(const Value& document) : keys(document["keys"].as_array()) {
    for (const Value& key : keys) places_.emplace(key.as_string(), places_.size());
  }
  /// Null for a fact that the machine lacks.
  [[nodiscard]] Array values_of(const Value& machine) const {
    Array values(keys.size());
    if (machine["facts"].is_object())
      for (const auto& [key, value] : machine["facts"].as_object())
        if (const auto place = places_.find(key); place != places_.end()) values[place->second] = value;
    return values;
  }

  const Array& keys;

 private:
  std::map<std::string_view, std::size_t> places_;
};

/// Rows under titles that are known only at run time.
struct FactTable {
  Array titles;
  std::vector<Array> rows{};

  void print(CliContext& cli, const std::string& summary) const {
    if (cli.output == OutputFormat::csv) {
      cli.terminal.out(csv_line(titles));
      for (const Array& row : rows) cli.terminal.out(csv_line(row));
      return;
    }
    constexpr std::size_t least_width = 24;
    std::deque<std::string> texts;  // the columns refer to them
    std::vector<Column> columns;
    for (const Value& title : titles) {
      const std::string& shown = texts.emplace_back(cell_text(title));
      columns.push_back({.title = shown,
                         .member = texts.emplace_back(std::to_string(columns.size())),
                         .min_width = std::max(least_width, shown.size())});
    }
    Value document{{"rows", objects(columns)}, {"summary", summary}};
    print_list(cli, {"rows", "facts", columns, [](const Value& all) { return all["summary"].as_string(); }},
               document);
  }

  [[nodiscard]] Array objects(const std::vector<Column>& columns) const {
    Array all;
    for (const Array& row : rows) {
      Object cells;
      for (std::size_t i = 0; i < row.size(); ++i) cells.push_back({std::string(columns[i].member), row[i]});
      all.emplace_back(std::move(cells));
    }
    return all;
  }
};

bool is_size_fact(std::string_view key) {
  return key == "memory.total" || key == "swap.total" ||
         (key.starts_with("disks.") && (key.ends_with(".size") || key.ends_with(".available")));
}

std::string fact_text(const std::string& key, const Value& value) {
  if (value.is_array() && value.size() == 0) return "none";
  if (value.kind() == Value::Kind::boolean) return json::dump(value);  // as --where takes it
  if (value.kind() != Value::Kind::integer) return cell_text(value);
  if (is_size_fact(key)) return text_of_bytes(value.as_double());
  return json::dump(value) + (key.starts_with("disks.") ? "%" : "");
}

std::string marked_fact_text(const Value& machine, const std::string& key, const Value& value) {
  return fact_text(key, value) + (machine["stale"][key].is_null() ? "" : " (stale)");
}

/// "12s", or "3d (dead)".
std::string age_of_facts(const Value& machine) {
  const Value& age = machine["age_seconds"];
  std::string text = "-";
  if (age.kind() == Value::Kind::integer)
    text = age.as_int() == 0 ? "0s" : text_of_duration(std::chrono::seconds(age.as_int()));
  return machine["status"] == Value("alive") ? text : text + " (" + cell_text(machine["status"]) + ')';
}

Array joined(Array first, const Array& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

FactTable facts_for_spreadsheets(const FactColumns& columns, const Array& machines) {
  FactTable table{joined(joined({"NODE"}, columns.keys), {"STATUS", "AS OF", "STALE", "ERROR"})};
  for (const Value& machine : machines) {
    Array stale;
    if (machine["stale"].is_object())
      for (const Member& entry : machine["stale"].as_object()) stale.emplace_back(entry.first);
    table.rows.push_back(joined(
        joined({machine["node_id"]}, columns.values_of(machine)),
        {machine["status"], machine["as_of"], stale.empty() ? Value() : Value(stale), machine["error"]}));
  }
  return table;
}

FactTable facts_in_columns(const FactColumns& columns, const Array& machines) {
  FactTable table{joined(joined({"NODE"}, columns.keys), {"AGE"})};
  for (const Value& machine : machines) {
    Array values = columns.values_of(machine);
    for (std::size_t i = 0; i < values.size(); ++i)
      values[i] = marked_fact_text(machine, columns.keys[i].as_string(), values[i]);
    table.rows.push_back(joined(joined({machine["node_id"]}, values), {age_of_facts(machine)}));
  }
  return table;
}

FactTable facts_in_lines(const FactColumns& columns, const Array& machines) {
  const bool is_one = machines.size() == 1;
  FactTable table{is_one ? Array{"KEY", "VALUE"} : Array{"NODE", "KEY", "VALUE", "AGE"}};
  for (const Value& machine : machines) {
    const Array values = columns.values_of(machine);
    if (!is_one && std::ranges::all_of(values, &Value::is_null))
      table.rows.push_back({machine["node_id"], Value(), Value(), age_of_facts(machine)});
    for (std::size_t i = 0; i < values.size(); ++i) {
      if (values[i].is_null()) continue;
      Array cells{columns.keys[i], marked_fact_text(machine, columns.keys[i].as_string(), values[i])};
      table.rows.push_back(is_one ? std::move(cells)
                                  : joined(joined({machine["node_id"]}, cells), {age_of_facts(machine)}));
    }
  }
  return table;
}

struct FactGroup {
  Array values;
  std::vector<std::string> nodes{};
};

/// The largest first.
std::vector<FactGroup> fact_groups(const FactColumns& columns, const Array& machines) {
  std::map<std::string, FactGroup> by_values;
  for (const Value& machine : machines) {
    if (!machine["error"].is_null()) continue;
    const Array values = columns.values_of(machine);
    by_values.try_emplace(json::dump(values), FactGroup{values})
        .first->second.nodes.push_back(cell_text(machine["node_id"]));
  }
  std::vector<FactGroup> groups;
  groups.reserve(by_values.size());
  for (auto& [text, group] : by_values) groups.push_back(std::move(group));
  std::ranges::sort(groups, [](const FactGroup& a, const FactGroup& b) {
    return a.nodes.size() != b.nodes.size() ? a.nodes.size() > b.nodes.size() : a.nodes < b.nodes;
  });
  return groups;
}

Value groups_document(const FactColumns& columns, const std::vector<FactGroup>& groups) {
  Array rows;
  for (const FactGroup& group : groups) {
    Object facts;
    for (std::size_t i = 0; i < group.values.size(); ++i)
      if (!group.values[i].is_null()) facts.push_back({columns.keys[i].as_string(), group.values[i]});
    rows.push_back(Value{{"count", group.nodes.size()},
                         {"facts", std::move(facts)},
                         {"nodes", Array(group.nodes.begin(), group.nodes.end())}});
  }
  return {{"groups", std::move(rows)}, {"keys", columns.keys}};
}

constexpr Column fact_node_column[] = {{.title = "NODE", .member = "node_id"}};

}  // namespace

void print_machine_facts(CliContext& cli, const Value& document, bool is_long) {
  if (is_machine_readable(cli.output) || cli.output == OutputFormat::name)
    return print_list(cli, {"machines", "facts", fact_node_column}, document);
  const FactColumns columns(document);
  const Array& machines = document["machines"].as_array();
  if (cli.output == OutputFormat::csv) return facts_for_spreadsheets(columns, machines).print(cli, {});
  if (!is_long) return facts_in_columns(columns, machines).print(cli, quantity(machines.size(), "machine"));
  const FactTable table = facts_in_lines(columns, machines);
  std::size_t facts = 0;
  for (const Value& machine : machines) facts += machine["facts"].size();
  table.print(cli, quantity(facts, "fact") + " of " +
                       (machines.size() == 1
                            ? cell_text(machines[0]["node_id"]) + ", age " + age_of_facts(machines[0])
                            : quantity(machines.size(), "machine")));
}

void print_fact_counts(CliContext& cli, const Value& document) {
  const FactColumns columns(document);
  const std::vector<FactGroup> groups = fact_groups(columns, document["machines"].as_array());
  if (is_machine_readable(cli.output))
    return print_list(cli, {"groups", "facts", {}},
                      groups_document(columns, groups).set("lacking", document["lacking"]));
  const bool is_csv = cli.output == OutputFormat::csv;
  FactTable table{joined(joined({"COUNT"}, columns.keys), {"NODES"})};
  std::size_t counted = 0;
  for (const FactGroup& group : groups) {
    Array values = group.values;
    for (std::size_t i = 0; i < values.size() && !is_csv; ++i)
      values[i] = fact_text(columns.keys[i].as_string(), values[i]);
    table.rows.push_back(
        joined(joined({group.nodes.size()}, values),
               {names_text(group.nodes, cli.output == OutputFormat::table ? names_on_screen : all_names)}));
    counted += group.nodes.size();
  }
  table.print(cli, quantity(counted, "machine") + " in " + quantity(groups.size(), "group"));
}

}  // namespace p2p
