// facts: shows the last known facts of machines.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/command_line/invocation.hpp"
#include "cli/commands/machines/facts_output.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "facts/fact_query.hpp"
#include "fleet/broadcast.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_glob_columns = 6;  // a table with more would not fit on a terminal
constexpr std::size_t max_names_in_fact_warning = 10;

constexpr Column fact_key_columns[] = {{.title = "KEY", .member = "key"},
                                       {.title = "MACHINES", .member = "machines", .cell = Cell::count}};

/// Equal warnings about several machines are one line.
class MachineWarnings {
 public:
  void add(const Value& machine, const std::string& text) {
    nodes_[text].push_back(cell_text(machine["node_id"]));
  }
  void print(Terminal& terminal) const {
    for (const auto& [text, nodes] : nodes_)
      terminal.err("warning: " + names_text(nodes, max_names_in_fact_warning) + ": " + text + '\n');
  }
  [[nodiscard]] bool empty() const noexcept { return nodes_.empty(); }

 private:
  std::map<std::string, std::vector<std::string>> nodes_;
};

Error explained_facts_error(const Error& error) {
  return error.code() == Errc::invalid_request ? Error(Errc::invalid_params, error.message(), error.detail())
                                               : error;
}

/// Ignores --where, which the new facts are to decide. Returns whether all machines have reported.
Result<bool> refresh_selected(Invocation args, CliContext& cli, NodeSession& session) {
  args.set_values("where", {});
  QueryBuilder query("/cluster/facts/refresh");
  add_selectors(args, query);
  if (auto allowed = session.allow(std::chrono::minutes(10)); !allowed)
    return fail(std::move(allowed.error()));
  const Result<Value> response = session.client().post(query.text(), Value::object());
  if (!response) return fail(explained_facts_error(response.error()));
  MachineWarnings warnings;
  const Value& nodes = (*response)["nodes"];
  for (std::size_t i = 0; i < nodes.size(); ++i)
    if (nodes[i]["outcome"] != Value("ok"))
      warnings.add(nodes[i], "not refreshed: " + cell_text(nodes[i]["error"]["message"]));
  warnings.print(cli.terminal);
  return warnings.empty() || (*response)["complete"] == Value(true);
}

Result<int> list_keys_of_facts(const Invocation& args, CliContext& cli, NodeSession& session) {
  QueryBuilder query("/cluster/facts/keys");
  add_selectors(args, query);
  if (args.has("KEY")) query.add("keys", fmt::format("{}", fmt::join(args.all("KEY"), ",")));
  const Result<Value> keys = session.client().get(query.text());
  if (!keys) return fail(explained_facts_error(keys.error()));
  const std::size_t listed = (*keys)["keys"].size();
  print_list(cli,
             {"keys", "facts --keys", fact_key_columns,
              [](const Value& all) { return quantity(all["keys"].size(), "key"); }},
             *keys);
  if ((*keys)["total"] == Value(listed)) return 0;
  cli.terminal.err(
      fmt::format("incomplete: only the first {} of {} keys are listed; narrow them with a glob\n", listed,
                  cell_text((*keys)["total"])));
  return exit_partial;
}

/// Without keys: all facts of a machine that is named, or the most common ones of many.
std::string asked_keys(const Invocation& args) {
  if (args.has("KEY")) return fmt::format("{}", fmt::join(args.all("KEY"), ","));
  if (args.has("count")) return "os.id,os.version";
  const bool names_one =
      args.all("node").size() == 1 && args.text("node").find_first_of("*?[!,") == std::string::npos;
  return names_one ? "*,!packages.*" : std::string(FactQuery::usual_keys);
}

bool is_about_group(const FactQuery& asked, const std::string& group) {
  const auto is_excluded = [&](const KeyPattern& pattern) { return pattern.text() == group + ".*"; };
  return std::ranges::none_of(asked.excluded(), is_excluded) &&
         std::ranges::any_of(asked.keys(), [&](const KeyPattern& key) {
           return is_in_group(key.prefix(), group) || (key.is_glob() && group.starts_with(key.prefix()));
         });
}

/// Returns whether the facts of every machine are known.
bool warn_about_machines(const Invocation& args, CliContext& cli, const FactQuery& asked,
                         const Array& machines) {
  MachineWarnings warnings;
  bool are_all_known = true;
  for (const Value& machine : machines) {
    if (!machine["error"].is_null()) {
      warnings.add(machine, "no facts: " + cell_text(machine["error"]));
      are_all_known = false;
    } else if (args.has("count") &&
               (machine["status"] == Value("dead") || machine["status"] == Value("left"))) {
      warnings.add(machine, "off, so --count uses the last known facts");
    } else if (is_off(machine) && !args.has("refresh") &&
               std::ranges::count(args.all("node"), cell_text(machine["node_id"])) > 0) {
      warnings.add(machine, "off, so these are its last known facts");
    }
    if (machine["errors"].is_object())
      for (const auto& [group, reason] : machine["errors"].as_object())
        if (is_about_group(asked, group))
          warnings.add(machine, cell_text(Value(group)) + " cannot be collected: " + cell_text(reason));
  }
  warnings.print(cli.terminal);
  return are_all_known;
}

/// Such a key is usually misspelt, or is a group such as `os`.
void note_unknown_keys(CliContext& cli, const FactQuery& asked, const Array& machines) {
  if (std::ranges::none_of(machines, [](const Value& machine) { return machine["error"].is_null(); })) return;
  const Array present = fact_columns(std::vector{KeyPattern("*")}, machines);
  for (const KeyPattern& key : asked.keys())
    if (std::ranges::none_of(present, [&](const Value& known) { return key.matches(known.as_string()); }))
      cli.terminal.note("no selected machine has the fact '" + cell_text(Value(key.text())) +
                        "'; see p2p_admin facts --keys\n");
}

Result<int> list_selected_facts(const Invocation& args, CliContext& cli, NodeSession& session) {
  const std::string keys = asked_keys(args);
  const Result<FactQuery> asked = FactQuery::read(Value{{"keys", keys}});
  if (!asked) return fail(explained_facts_error(asked.error()));
  QueryBuilder query("/cluster/facts");
  const bool has_selectors = add_selectors(args, query);
  Result<Value> document = fetch_list(session.client(), query.add("keys", keys), {"machines", "facts", {}});
  if (!document) return fail(explained_facts_error(document.error()));
  document->set("keys", fact_columns(asked->keys(), (*document)["machines"].as_array()));  // of all pages
  const Array& machines = (*document)["machines"].as_array();
  const bool has_glob = std::ranges::any_of(asked->keys(), &KeyPattern::is_glob);
  if (args.has("count"))
    print_fact_counts(cli, *document);
  else
    print_machine_facts(cli, *document,
                        has_glob && (machines.size() == 1 || (*document)["keys"].size() > max_glob_columns));
  if (args.has("KEY")) note_unknown_keys(cli, *asked, machines);
  if (!warn_about_machines(args, cli, *asked, machines)) return exit_partial;
  return machines.empty() && has_selectors && !args.has("allow-empty") ? exit_nothing_matched : 0;
}

Result<int> show_facts(const Invocation& args, CliContext& cli, NodeSession& session) {
  if (args.has("count") && (args.has("keys") || cli.output == OutputFormat::name))
    return fail(Errc::invalid_params, "--count: cannot be combined with --keys or -o name");
  if (auto selected = check_selection(args, cli, session); !selected)
    return fail(std::move(selected.error()));
  const Result<bool> is_fresh = args.has("refresh") ? refresh_selected(args, cli, session) : true;
  if (!is_fresh) return fail(is_fresh.error());
  const Result<int> status =
      args.has("keys") ? list_keys_of_facts(args, cli, session) : list_selected_facts(args, cli, session);
  return status && !*is_fresh ? exit_partial : status;
}

}  // namespace

Command facts_command() {
  return {
      .name = "facts",
      .purpose = "show facts about machines: OS, kernel, disks, packages, failed units",
      .run = &connected<show_facts>,
      .arguments =
          {{.name = "KEY",
            .purpose =
                "a fact such as os.version, or a glob such as 'packages.*ssl*'; a leading '!' excludes keys",
            .takes_rest = true}},
      .options =
          {{"--count", "", "print each combination of values once, with the number of machines that have it"},
           {"--keys", "",
            "list the keys that the machines have; packages are listed only if a KEY matches them"},
           {"--refresh", "",
            "make the machines collect their facts again before they are shown; requires the operator role"}},
      .option_sets = request_options | selector_options,
      .examples = {"p2p_admin facts os.version kernel packages.openssl", "p2p_admin facts --node web-1",
                   "p2p_admin facts kernel --count",
                   "p2p_admin facts packages.openssl --where 'packages.openssl<3.0.15' -o csv"},
      .description =
          "Without a KEY, it shows the host name, OS, kernel and architecture of each machine, or all facts "
          "except packages if --node names one machine. For a machine that is off, the last known facts are "
          "shown. The column AGE is the time since the machine last confirmed that its facts were current.\n"
          "Exits with status 7 if a selected machine has no facts or could not be refreshed.",
      .any_node = true,
      .label = "facts [KEY...]",
      .prints_list = true};
}

}  // namespace p2p
