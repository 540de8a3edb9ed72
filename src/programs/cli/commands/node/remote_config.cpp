#include "cli/commands/node/remote_config.hpp"

#include "base/text/toml.hpp"
#include "cli/commands/jobs/run.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/csv.hpp"
#include "cli/output/errors.hpp"

namespace p2p {
namespace {

/// The settings that are equal on all nodes, and then the others with their nodes.
std::string comparison_text(const Array& rows, bool shows_origin) {
  std::map<std::string, std::map<std::string, std::string>> by_key;
  for (const Value& row : rows) {
    std::string text =
        row["value"].is_null() ? '(' + plain_text(row["default"]) + ')' : toml_text(row["value"]);
    if (!row["after_restart"].is_null())
      text += " (after a restart: " + plain_text(row["after_restart"]) + ')';
    if (shows_origin) text += "   # " + plain_text(row["origin"]);
    std::string& nodes = by_key[cell_text(row["key"])][escape_control(text)];
    nodes += (nodes.empty() ? "" : ",") + cell_text(row["nodes"]);
  }
  std::string equal, different;
  for (const auto& [key, values] : by_key)
    for (const auto& [text, nodes] : values)
      values.size() == 1 ? equal += key + " = " + text + '\n'
                         : different += key + " = " + text + "   # on " + nodes + '\n';
  return different.empty() ? equal : equal + (equal.empty() ? "" : "\n") + "# differences\n" + different;
}

/// `config show` prints KEY = VALUE, which arrives as one word or as three.
std::vector<std::string> setting_words(const std::vector<std::string>& given) {
  std::vector<std::string> words;
  for (std::size_t i = 0; i < given.size(); ++i) {
    std::string& word = words.emplace_back(given[i]);
    if (const std::size_t at = word.find(" = "); at != word.npos && at < word.find('=')) {
      word.replace(at, 3, "=");
    } else if (i + 2 < given.size() && given[i + 1] == "=") {
      word += '=' + given[i + 2];
      i += 2;
    }
  }
  return words;
}

Result<int> change_config(const Invocation& args, CliContext& cli, NodeSession& session) {
  const std::string verb = "config " + std::string(args.command->name);
  const bool is_set = args.command->name == "set";
  Value changes = Value::object();
  for (const std::string& word : setting_words(args.all(is_set ? "KEY=VALUE" : "KEY"))) {
    const std::string key = word.substr(0, word.find('='));
    if (word.contains('=') != is_set)
      return fail(Errc::invalid_params, verb + (is_set ? ": expected KEY=VALUE, such as log.level=debug"
                                                       : ": expected a key without a value"));
    if (changes.find(key) != nullptr)
      return fail(Errc::invalid_params, key + " is given twice; separate the items of a list with commas");
    changes.set(key, is_set ? Value(word.substr(key.size() + 1)) : Value());
  }
  Value body{{"config", std::move(changes)}};
  if (args.has("batch")) body.set("batch", parse_amount(args.text("batch")));
  if (args.has("batch") || args.has("max-failures"))
    body.set("max_failures", parse_amount(args.text("max-failures", "0")));
  if (auto added = add_job_durations(args, body); !added) return fail(added.error());
  const Value select = selectors_of(args);
  if (select.size() > 0) body.set("select", select);
  if (select.size() == 0 || session.is_protected()) return confirm_and_follow(args, cli, session, verb, body);
  session.client().set_timeout(time_for_request);
  if (auto known = check_selection(args, cli, session); !known) return fail(known.error());
  return start_and_follow(args, cli, session, body);
}

}  // namespace

Result<int> show_remote_config(const Invocation& args, CliContext& cli,
                               const std::vector<const ConfigKey*>& keys) {
  if (args.has("config")) return fail(Errc::invalid_params, "--config: not valid with selectors or --coord");
  const auto session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  if (auto known = check_selection(args, cli, **session); !known) return fail(known.error());
  Result<Value> found = (*session)->client().post("/cluster/config", Value{{"select", selectors_of(args)}});
  if (!found && found.error().code() == Errc::node_not_found) return report_no_match(args, cli);
  if (!found) return fail(found.error());
  Array rows = (*found)["keys"].as_array();
  const auto is_other_key = [&](const Value& row) {
    return args.has("KEY") && std::ranges::count(keys, plain_text(row["key"]), &ConfigKey::name) == 0;
  };
  std::erase_if(rows, is_other_key);
  if (Value stored = (*found)["stored"]; stored.is_array()) {
    std::erase_if(stored.make_array(), is_other_key);
    found->set("stored", std::move(stored));
  }
  std::string csv = csv_line({"KEY", "VALUE", "ORIGIN", "NODES", "AFTER_RESTART"});
  for (const Value& row : rows)
    csv += csv_line({row["key"], row["value"], row["origin"], row["nodes"], row["after_restart"]});
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, found->set("keys", rows));
  else
    cli.terminal.out(cli.output == OutputFormat::csv ? csv : comparison_text(rows, args.has("origin")));
  for (const Value& row : (*found)["failed"].as_array())
    cli.terminal.err(cell_text(row["node_id"]) + ": not shown: " + cell_text(row["error"]) + '\n');
  return (*found)["failed"].size() == 0 ? 0 : exit_partial;
}

Command config_change_command(bool is_set) {
  return {
      .name = is_set ? "set" : "unset",
      .purpose = is_set ? "change settings of running nodes" : "remove values that `config set` has stored",
      .run = &connected<change_config, false>,
      .arguments = {{.name = is_set ? "KEY=VALUE" : "KEY",
                     .purpose = is_set ? "settings with their values, also as `config show` prints them; a "
                                         "list is comma-separated, and replaces the old one"
                                       : "the settings",
                     .required = true,
                     .takes_rest = true,
                     .value_kind = ValueKind::setting}},
      .options = {{"--batch", "N|N%", "change this many nodes at a time; implies --max-failures 0", "16"},
                  {"--batch-wait", "DUR", "wait this long between batches of nodes (see --batch)"},
                  {"--max-failures", "N|N%", "skip the remaining nodes when more than N have failed"},
                  accept_option,
                  plan_job_option,
                  detach_job_option},
      .option_sets = fleet_change_options,
      .examples = {is_set ? "p2p_admin config set system.services_allow=nginx.service --label role=web"
                          : "p2p_admin config unset log.level --node web-1"},
      .description =
          "Values of `config set` override the configuration files, but not the environment or flags. A node "
          "restores the old value if it loses the cluster or fails to start. Requires the admin role, and "
          "the root "
          "socket on packaged machines. Exits with status 7 if a node was not changed."};
}

}  // namespace p2p
