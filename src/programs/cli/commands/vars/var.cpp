// var set | import | move | rm | ls | cancel: variables and secrets for services and jobs.
#include <algorithm>

#include <fmt/format.h>

#include "base/text/utf8.hpp"
#include "cli/command_line/accepting.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/commands/vars/env_file.hpp"
#include "cli/commands/vars/var_input.hpp"
#include "cli/commands/vars/var_output.hpp"
#include "cli/connection/absent_nodes.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/dry_run.hpp"
#include "model/var_name.hpp"

namespace p2p {
namespace {

/// In `--node a b`, the second machine is taken for the name of a variable.
Error with_node_list_hint(Error error, const Invocation& args) {
  if (!args.has("node")) return error;
  return std::move(error).with("hint",
                               "to select several machines, repeat --node or use commas: --node web-1,web-2");
}

Result<Value> vars_to_set(const Invocation& args, CliContext& cli) {
  const std::vector<std::string>& words = args.all("NAME[=VALUE]");
  // In `var set NAME VALUE` the second word is a secret, so it must not be shown or taken as a name.
  if (std::ranges::count_if(words, [](const std::string& word) { return !word.contains('='); }) > 1)
    return fail(with_node_list_hint(
        {Errc::invalid_params,
         "var set: only one value can be read from standard input; write NAME for a secret, or "
         "NAME=VALUE for a plain value"},
        args));
  Value all = Value::array();
  for (const std::string& word : words) {
    const std::string name = word.substr(0, word.find('='));
    if (!is_var_name(name))
      return fail(Errc::invalid_params, fmt::format("var set: expected a name of {}", var_name_rule));
    const Result<std::string> value =
        name == word ? read_var_input(cli.terminal, name) : word.substr(name.size() + 1);
    if (!value) return fail(value.error());
    if (!is_utf8(*value))  // JSON cannot carry it to the node
      return fail(Errc::invalid_params,
                  name + ": the value is not UTF-8 text; encode binary data with base64");
    all.push_back({{"name", name}, {"value", *value}, {"secret", name == word && !args.has("plain")}});
  }
  return Value::object().set("set", std::move(all));
}

Result<Value> vars_to_import(const Invocation& args, CliContext& cli) {
  const std::string path = args.text("FILE"), shown = path == "-" ? "standard input" : path;
  const Result<std::string> bytes = read_file_or_stdin(path, EnvFile::max_bytes);
  if (!bytes) return fail(bytes.error());
  Result<EnvFile> file = EnvFile::parse(*bytes);
  if (!file || file->values.empty())
    return fail(Errc::invalid_params,
                shown + ": " + (file ? "has no NAME=VALUE line" : file.error().message()));
  Value all = Value::array();
  for (const auto& [name, value] : file->values) {
    if (value.empty() && !args.has("plain"))
      cli.terminal.note(fmt::format("note: {}: {} is empty, so it is not a secret\n", shown, name));
    all.push_back({{"name", name}, {"value", value}, {"secret", !value.empty() && !args.has("plain")}});
  }
  for (const std::string& warning : file->warnings)
    cli.terminal.err(fmt::format("warning: {}: {}\n", shown, warning));
  return Value::object().set("set", std::move(all));
}

Result<Value> vars_to_remove(const Invocation& args, CliContext& /*cli*/) {
  return Value::object().set("remove", Array(args.all("NAME").begin(), args.all("NAME").end()));
}

Result<Value> vars_to_move(const Invocation& args, CliContext& /*cli*/) {
  return Value::object().set("move", Array(args.all("NAME").begin(), args.all("NAME").end()));
}

/// Whether the node may have refused one of several words as the name of a variable.
bool is_var_word_refused(const Error& error, const Value& body) {
  const Value& names = body[body["move"].is_array() ? "move" : "remove"];
  if (names.size() < 2) return false;
  return error.code() == Errc::not_found || (error.code() == Errc::invalid_params &&
                                             std::ranges::any_of(names.as_array(), [](const Value& name) {
                                               return !is_var_name(name.as_string());
                                             }));
}

/// "var set DB_HOST, DB_PORT for the machines with --label env=prod", for a confirmation. It has no value.
std::string var_change_text(const Invocation& args, const Value& body) {
  std::vector<std::string> names;
  for (const char* member : {"set", "remove", "move"})
    for (std::size_t at = 0; at < body[member].size(); ++at) {
      const Value& entry = body[member][at];
      const std::string& word = (entry.is_object() ? entry["name"] : entry).as_string();
      names.push_back(
          cell_text(Value(word.substr(0, word.find('=')))));  // `var rm NAME=VALUE` is refused later
    }
  std::string text =
      fmt::format("{} {} for the machines with", full_name(*args.command), names_text(names, all_names));
  for (const char* option : {"node", "label"})
    for (const std::string& term : args.values_of(option))
      text += fmt::format(" --{} {}", option, cell_text(Value(term)));
  return text;
}

/// A writer of release 1.5.0 knows no risks, so there is nothing to accept.
Result<Value> post_vars(P2PClient& client, const Value& body, const Acceptance& accepted) {
  if (!accepted.empty()) {
    Result<Value> change = client.post("/vars", Value(body).set("accept", accepted.to_value()));
    if (change || !change.error().message().starts_with("accept: unknown field")) return change;
  }
  return client.post("/vars", body);
}

Result<int> submit_vars(const Invocation& args, CliContext& cli,
                        Result<Value> (*read)(const Invocation&, CliContext&)) {
  if (!args.has("node") && !args.has("label"))  // before anyone types a password
    return fail(Errc::invalid_params,
                "no machines are selected; add --node or --label, or --node '*' for all machines");
  if (auto accepted = acceptance_of(args); !accepted) return fail(accepted.error());
  const auto healthy_for = args.duration("healthy-for", {});
  Result<Value> body = healthy_for ? read(args, cli) : fail(healthy_for.error());
  if (!body) return fail(body.error());
  for (const auto& [option, member] : {std::pair{"node", "nodes"}, {"label", "labels"}, {"for", "for"}})
    if (const auto terms = args.values_of(option); !terms.empty())
      body->set(member, Array(terms.begin(), terms.end()));
  Value source = Value::object();
  for (const auto& [option, member] : {std::pair{"from-node", "nodes"}, {"from-label", "labels"}})
    if (const auto terms = args.values_of(option); !terms.empty())
      source.set(member, Array(terms.begin(), terms.end()));
  if (source.size() > 0) body->set("from", std::move(source));
  if (args.has("batch")) body->set("batch", parse_amount(args.text("batch")));
  if (args.has("healthy-for")) body->set("healthy_for_ms", healthy_for->count());
  body->set("force", args.has("force")).set("dry_run", args.has("dry-run"));
  if (args.has("reload")) body->set("reload", true);
  const auto opened = NodeSession::open(args, cli);
  if (!opened) return fail(opened.error());
  NodeSession& session = **opened;
  if (!args.has("dry-run"))
    if (auto agreed = confirm(args, cli, session, var_change_text(args, *body)); !agreed)
      return fail(agreed.error());
  if (!session.deadline()) session.client().set_timeout(session.timeout());
  const Result<Value> change = RiskConsent(args, cli, session.client()).send([&](const Acceptance& accepted) {
    return post_vars(session.client(), *body, accepted);
  });
  if (!change && is_var_word_refused(change.error(), *body))
    return fail(with_node_list_hint(change.error(), args));
  if (!change) return fail(change.error());
  return follow_var_change(cli, session, *change, args.has("dry-run") ? "planned" : "done");
}

/// A variable that a service needs is known even without an entry.
Result<Value> only_var_named(Value document, const std::string& name) {
  for (const char* member : {"vars", "uses"}) {
    Array rows = document[member].is_array() ? document[member].as_array() : Array();
    std::erase_if(rows, [&name](const Value& row) { return row["name"] != Value(name); });
    document.set(member, std::move(rows));
  }
  if (document["vars"].size() + document["uses"].size() > 0) return document;
  return fail(Errc::not_found, "no variable " + cell_text(Value(name)) + " is listed",
              Value{{"hint", "p2p_admin var ls"}});
}

Result<int> show_vars(const Invocation& args, CliContext& cli, NodeSession& session) {
  if (args.all("node").size() > 1) return fail(Errc::invalid_params, "--node: give the name of one machine");
  QueryBuilder query("/vars");
  if (args.has("node")) query.add("node", args.text("node"));
  if (args.has("for")) query.add("service", args.text("for"));
  if (args.has("NAME") && !is_var_name(args.text("NAME")))
    return fail(Errc::invalid_params, fmt::format("var ls: expected a name of {}", var_name_rule));
  Result<Value> document = fetch_list(session.client(), query, var_list);
  if (document && args.has("NAME")) document = only_var_named(*std::move(document), args.text("NAME"));
  if (!document) return fail(document.error());
  warn_of_absent_nodes(cli, session.client(), args.all("node"), Absent::off);
  print_vars(cli, *document, args.has("node"));
  return 0;
}

Result<int> cancel_vars(const Invocation& args, CliContext& cli, NodeSession& session) {
  if (!args.has("dry-run"))
    if (auto agreed = confirm(args, cli, session, "var cancel"); !agreed) return fail(agreed.error());
  const Result<Value> document = session.client().get("/vars");
  if (!document) return fail(document.error());
  const Value& latest = (*document)["change"];
  if (latest["status"] != Value("running"))
    return fail(Errc::conflict, "no change of variables is running; to go back, set the earlier value");
  const std::string path = "/vars/changes/" + percent_encoded(cell_text(latest["change_id"]));
  if (args.has("dry-run")) return report_dry_run(cli, session.client().remove(dry_run_target(path)));
  const Result<Value> change = session.client().remove(path);
  return change ? follow_var_change(cli, session, *change, "undone") : fail(change.error());
}

/// Completes a command whose entries come from `Read`.
template <auto Read>
Command var_change_command(Command command) {
  command.run = [](const Invocation& args, CliContext& cli) { return submit_vars(args, cli, Read); };
  command.option_sets = request_options | confirmation_options;
  command.options.insert(
      command.options.end(),
      {{"--node", "GLOB", "select machines by name, or '*' for all", {}, ValueKind::node, {}, true},
       {"--label", "KEY=VALUE", "select machines by label; repeatable", {}, ValueKind::label, {}, true},
       {"--batch", "N|N%", "how many machines try the change at a time", "25%"},
       {"--healthy-for", "DUR", "how long each batch must stay healthy", "5s"},
       {"--force", {}, "change all machines at once, and never undo it"},
       {"--reload", {}, "reload the services, even if they have config_changed()"},
       {"--dry-run", {}, "show the machines and the old and new values, but change nothing"}});
  return command;
}

}  // namespace

Command var_command() {
  constexpr Option services{
      "--for", "SERVICE,...", "the services that receive it", "unchanged", ValueKind::service, {},
      true,    true};
  constexpr Option plain{"--plain", {}, "store the input as a plain value, which `var ls` shows"};
  constexpr Option from_node{
      "--from-node", "GLOB", "replace the entry that was set with this --node", {}, ValueKind::node, {},
      true};
  constexpr Option from_label{"--from-label",
                              "KEY=VALUE",
                              "replace the entry that was set with this --label",
                              {},
                              ValueKind::label,
                              {},
                              true};
  const Command set{.name = "set",
                    .purpose = "set variables or a secret on the selected machines",
                    .arguments = {{"NAME[=VALUE]", "a plain value, or the name of a secret", true, true,
                                   ValueKind::variable}},
                    .options = {services, plain, from_node, from_label, accept_option},
                    .examples = {"p2p_admin var set DB_HOST=db-1 --label env=prod --for shop",
                                 "p2p_admin var set DB_HOST=db-2 --label env=prod --reload",
                                 "p2p_admin var set DB_PASSWORD --from-node web-1,web-2 --node web-1",
                                 "p2p_admin var set DB_PASSWORD --label env=prod --for shop"},
                    .description =
                        "For a secret, it prompts or reads standard input. Services receive the change in "
                        "batches, and it is "
                        "undone if one rejects it or becomes unhealthy. A service without config_changed() "
                        "is reloaded. The exit status is 7 if the change "
                        "was undone or has not reached every running copy."};
  const Command load{
      .name = "import",
      .purpose = "set the variables of a .env file, as secrets",
      .arguments = {{"FILE", "NAME=VALUE lines, or - for standard input", true, false, ValueKind::file}},
      .options = {services, plain, accept_option},
      .examples = {"p2p_admin var import prod.env --label env=prod --for shop"}};
  const Command move{
      .name = "move",
      .purpose = "give variables or secrets other machines, and keep their values",
      .arguments = {{"NAME", "the variables to move", true, true, ValueKind::variable}},
      .options = {services, from_node, from_label},
      .examples = {"p2p_admin var move DB_PASSWORD --label env=prod",
                   "p2p_admin var move DB_PASSWORD --from-node web-1,web-2 --node web-1,web-3"},
      .description =
          "--node and --label are the new selectors. If a variable has several entries, give the present "
          "selectors of one "
          "with --from-node and --from-label. The change is undone if a running service would lose its "
          "value."};
  const Command remove{.name = "rm",
                       .purpose = "remove variables that were set with these selectors",
                       .arguments = {{"NAME", "the variables to remove", true, true, ValueKind::variable}},
                       .examples = {"p2p_admin var rm DB_HOST --node web-3"}};
  const Command list{
      .name = "ls",
      .purpose = "list variables, and services that have not applied theirs",
      .run = &connected<show_vars>,
      .arguments = {{"NAME", "list only this variable", false, false, ValueKind::variable}},
      .options =
          {{"--node", "NAME", "explain which entries and versions this machine uses", {}, ValueKind::node},
           {"--for", "SERVICE", "list only the variables of this service", {}, ValueKind::service}},
      .option_sets = request_options,
      .examples = {"p2p_admin var ls --node web-3", "p2p_admin var ls DB_HOST"},
      .prints_list = true};
  const Command cancel{.name = "cancel",
                       .purpose = "undo the change that is being tried",
                       .run = &connected<cancel_vars>,
                       .options = {dry_run_option},
                       .option_sets = request_options | confirmation_options,
                       .examples = {"p2p_admin var cancel"}};
  return {.name = "var",
          .purpose = "give settings and secrets to services and jobs",
          .examples = {set.examples.back(), list.examples.front()},
          .subcommands = {
              var_change_command<vars_to_set>(set), list, var_change_command<vars_to_remove>(remove),
              var_change_command<vars_to_import>(load), var_change_command<vars_to_move>(move), cancel}};
}

}  // namespace p2p
