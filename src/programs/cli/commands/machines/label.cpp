// label [NODE...] [KEY=VALUE | KEY-]...: lists and changes the labels of machines.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "bridge/node_selector.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/connection/removal_plan.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "fleet/broadcast.hpp"
#include "model/labels.hpp"

namespace p2p {
namespace {

constexpr Column label_columns[] = {
    {.title = "NODE", .member = "node_id"},
    {.title = "LABELS", .member = "labels"},
};

std::string label_summary(const Value& document) {
  const Array& rows = document["nodes"].as_array();
  const auto count = [&](auto holds) { return std::ranges::count_if(rows, holds); };
  if (count([](const Value& row) { return row["changed"].is_null(); }) == 0 && !rows.empty())
    return fmt::format("{}, {} changed", quantity(rows.size(), "node"),
                       count([](const Value& row) { return row["changed"] == Value(true); }));
  return fmt::format("{}, {} with labels", quantity(rows.size(), "node"),
                     count([](const Value& row) { return row["labels"].size() > 0; }));
}

constexpr ListLayout label_list{"nodes", "label", label_columns, &label_summary};

struct LabelWords {
  std::vector<std::string> nodes, changes;
  Labels set;
  Array remove;
};

Result<LabelWords> read_label_words(const std::vector<std::string>& words) {
  LabelWords read;
  for (const std::string& word : words) {
    const std::size_t equals = word.find('=');
    const bool is_change = equals != word.npos || word.ends_with('-');
    if (!is_change && !read.changes.empty())
      return fail(
          Errc::invalid_params,
          fmt::format(
              "'{0}': expected a label change here; write {0}=VALUE to set that label, or {0}- to remove it",
              escape_control(word)),
          Value{{"hint", "the names of nodes come first: p2p_admin label web-1 web-2 env=prod"}});
    (is_change ? read.changes : read.nodes).push_back(word);
    if (!is_change) continue;
    const std::string key = word.substr(0, std::min(equals, word.size() - 1));
    const Result<void> valid =
        equals == word.npos ? check_label_key(key) : check_label(key, word.substr(equals + 1));
    if (!valid) return fail(valid.error());
    if (equals == word.npos)
      read.remove.emplace_back(key);
    else if (!read.set.emplace(key, word.substr(equals + 1)).second)
      return fail(Errc::invalid_params, "label '" + key + "': it is given twice; a key has one value");
  }
  return read;
}

Result<Value> fetch_labels(const Invocation& args, P2PClient& client) {
  QueryBuilder query("/cluster/nodes");
  add_selectors(args, query);
  const Result<Value> found = fetch_list(client, query, node_list);
  if (!found) return found;
  Value rows = Value::array();
  for (const Value& row : (*found)["nodes"].as_array()) {
    if (!is_off(row) || row["in_inventory"] != Value(false))
      rows.push_back(Value{{"node_id", row["node_id"]}, {"labels", row["labels"]}});
  }
  return Value{{"nodes", std::move(rows)}};
}

/// Asks unless the user has named each machine. Tags and facts are declared by the machines, which could thereby choose
/// their own labels.
bool asks_about_labels(const Invocation& args, const NodeSession& session,
                       const std::vector<std::string>& ids) {
  const bool are_named = std::ranges::all_of(
      ids, [&](const std::string& id) { return std::ranges::count(args.all("node"), id) > 0; });
  return !are_named || session.is_protected();
}

void warn_of_labelled(CliContext& cli, const Value& row) {
  if (row["warning"].is_string()) cli.terminal.err("warning: " + cell_text(row["warning"]) + '\n');
  warn_of_secrets(cli, row, cell_text(row["node_id"]));
}

Result<int> change_labels(const Invocation& args, CliContext& cli, NodeSession& session,
                          const LabelWords& words, const Value& selected) {
  std::vector<std::string> ids;
  for (const Value& row : selected["nodes"].as_array()) ids.push_back(cell_text(row["node_id"]));
  const Value body{
      {"nodes", Array(ids.begin(), ids.end())}, {"set", labels_value(words.set)}, {"remove", words.remove}};
  const QueryBuilder route("/admin/labels");
  const auto send = [&](const std::string& target) { return session.client().post(target, body); };
  ServiceWarnings warnings(args, cli, session);
  if (args.has("dry-run"))
    return warnings.dry_run(route, [&](const std::string& target) {
      Result<Value> plan = send(target);
      if (plan)
        for (const Value& row : (*plan)["nodes"].as_array()) warn_of_labelled(cli, row);
      return plan;
    });
  if (asks_about_labels(args, session, ids) && !args.has("yes")) {
    if (auto possible = warnings.preview(route, send); !possible) return fail(possible.error());
    const std::string what = fmt::format("label {}", fmt::join(words.changes, " "));
    if (auto agreed = confirm_nodes(args, cli, session, what, ids); !agreed) return fail(agreed.error());
    session.client().set_timeout(session.timeout());
  }
  const Result<Value> changed = warnings.request(route, send);
  if (!changed) return fail(changed.error());
  print_list(cli, label_list, *changed);
  int status = 0;
  for (const Value& row : (*changed)["nodes"].as_array()) {
    warn_of_labelled(cli, row);
    if (row["confirmed"] == Value(true)) continue;
    cli.terminal.err(fmt::format("error: {} has not confirmed its labels: {}\n", cell_text(row["node_id"]),
                                 cell_text(row["reason"])));
    status = exit_partial;
  }
  return status;
}

Result<int> run_label(const Invocation& given, CliContext& cli) {
  const Result<LabelWords> words = read_label_words(given.all("WORD"));
  if (!words) return fail(words.error());
  Invocation args = given;
  std::vector<std::string> nodes = args.all("node");
  for (const std::string& word : words->nodes) {
    if (is_pattern(word))
      nodes.push_back(word);
    else
      for (const std::string_view name : split_text(word, ',')) nodes.emplace_back(name);
  }
  if (nodes.empty() && !words->nodes.empty())
    return fail(Errc::invalid_params,
                "label: a node name is empty; give a name or a glob, as in: p2p_admin label web-1 env=prod");
  args.set_values("node", std::move(nodes));
  const bool has_selectors = selectors_of(args).size() > 0;
  if (!words->changes.empty() && !has_selectors)
    return fail(Errc::invalid_params, "label: no node is named",
                Value{{"hint", "for example: p2p_admin label web-1 env=prod; '*' stands for all nodes"}});
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  if (auto known = check_selection(args, cli, **session); !known) return fail(known.error());
  const Result<Value> selected = fetch_labels(args, (*session)->client());
  if (!selected) return fail(selected.error());
  const bool is_empty = (*selected)["nodes"].size() == 0;
  if (!words->changes.empty() && !is_empty) return change_labels(args, cli, **session, *words, *selected);
  print_list(cli, label_list, *selected);
  return is_empty && !args.has("allow-empty") ? exit_nothing_matched : 0;
}

}  // namespace

Command label_command() {
  return {.name = "label",
          .purpose = "set, remove or list the labels of machines",
          .run = &run_label,
          .arguments = {{.name = "WORD",
                         .purpose =
                             "names or globs of nodes, then KEY=VALUE to set a label or KEY- to remove one",
                         .takes_rest = true,
                         .value_kind = ValueKind::node}},
          .options = {accept_option, keep_available_spelling, dry_run_option},
          .option_sets = fleet_change_options,
          .examples = {"p2p_admin label web-3 env=prod team=shop", "p2p_admin label 'db-*' team- --yes",
                       "p2p_admin label", "p2p_admin label --label env=prod"},
          .description =
              "Without KEY=VALUE or KEY-, it lists the labels. Other commands select machines by label with "
              "--label, and `allow` can grant a right on all machines that have a label. Changing labels "
              "requires the admin role and network mode, and asks for confirmation unless you give the exact "
              "name of each machine.",
          .label = "label [NODE] [K=V]",
          .prints_list = true};
}

}  // namespace p2p
