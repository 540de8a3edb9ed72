#include "cli/commands/calls/call_arguments.hpp"

#include <fmt/format.h>

#include "cli/command_line/command.hpp"
#include "cli/commands/calls/parameters.hpp"
#include "cli/commands/calls/unnamed_parameters.hpp"
#include "cli/connection/absent_nodes.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/cells.hpp"
#include "fleet/broadcast.hpp"
#include "model/absent_machines.hpp"
#include "model/method_path.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

bool is_glob(std::string_view name) { return name.find_first_of("*?[") != name.npos; }

constexpr std::size_t file_limit = 16 * 1024 * 1024;

/// `call system ping` for system.ping.
Result<void> check_method_name(const std::string& method, const std::vector<std::string>& words) {
  if (MethodPath::parse(method) || words.empty()) return {};
  const std::string whole = method + '.' + words.front();
  if (!MethodPath::parse(whole)) return {};
  return fail(Errc::invalid_params, "'" + method + "' is not the name of a method",
              Value{{"hint", "write " + whole}});
}

/// `call system.ping timeout=10s` for --timeout 10s, when the method has no such parameter.
Result<void> check_option_names(const Command& command, const std::vector<std::string>& words,
                                const Value& schema) {
  if (schema["additionalProperties"] != Value(false)) return {};
  for (const std::string& word : words) {
    const Result<ParameterWord> parts = split_parameter(word);
    if (!parts || schema["properties"].find(parts->name) != nullptr) continue;
    for (const Option* option : options_of(command))
      if (option->key() == parts->name && !option->is_flag())
        return fail(Errc::invalid_params, "the method has no parameter " + parts->name,
                    Value{{"hint", "if you meant the option, write --" + parts->name + ' ' +
                                       shell_quote(parts->text)}});
  }
  return {};
}

/// The code is node_not_found in every case, because scripts rely on its exit status.
Error why_not_callable(P2PClient& client, const std::string& name) {
  const Result<Value> named = client.get(QueryBuilder("/cluster/nodes").add("node", name).text());
  if (!named || (*named)["nodes"].size() != 1)
    return with_node_hint(client, name, Error(Errc::node_not_found, "no node " + name));
  const Value& row = (*named)["nodes"][0];
  const std::string id = cell_text(row["node_id"]), status = cell_text(row["status"]);
  if (is_off(row))
    return {Errc::node_not_found, off_machine_text(id, status),
            Value{{"reason", "dead"},
                  {"node_id", id},
                  {"hint", "start its node, or see when it was last seen: p2p_admin nodes " + id}}};
  return {Errc::node_not_found, id + " is " + status + ", and the selectors leave it out",
          Value{{"hint", "to call it anyway, replace them with --target " + id}}};
}

}  // namespace

Result<Value> fetch_method_info(P2PClient& client, const std::string& method) {
  const Result<MethodPath> path = MethodPath::parse(method);
  if (!path) return Value();  // the call itself reports that the name is invalid
  Result<Value> known = client.get("/methods/" + path->text());
  if (known) return known;
  if (known.error().code() == Errc::forbidden) return Value();
  return fail(with_method_hint(client, method, known.error()));
}

Result<Value> call_parameters(const Invocation& args, const MethodInfoFetcher& fetch) {
  const FileReader read_file = [](const std::string& path) { return read_file_or_stdin(path, file_limit); };
  const std::vector<std::string>& words = args.all("key=value");
  if (args.has("data") && !words.empty()) {
    Error both(Errc::invalid_params, "-d and key=value cannot be combined: use one of them");
    if (!args.unquoted_command.empty())
      both.with("hint",
                "if -d is part of a shell command, quote the command: " + shell_quote(args.unquoted_command));
    return fail(std::move(both));
  }
  if (args.has("data")) return read_document(args.text("data"), read_file);
  if (auto checked = check_method_name(args.text("METHOD"), words); !checked) return fail(checked.error());
  if (!needs_schema(words)) return read_parameters(words, Value(), read_file);
  const Result<Value> known = fetch();
  if (!known) return fail(known.error());
  const Value& schema = (*known)["params_schema"];
  if (is_parameter_document(words, schema)) return read_document(words.front(), read_file);
  if (auto checked = check_option_names(*args.command, words, schema); !checked) return fail(checked.error());
  const Result<std::vector<std::string>> named = name_parameters(words, schema, args.unquoted_command);
  if (!named) return fail(named.error());
  return read_parameters(*named, schema, read_file);
}

Result<CallTarget> resolve_target(const Invocation& args, CliContext& cli, P2PClient& client) {
  QueryBuilder query("/cluster/nodes");
  const bool selected = add_selectors(args, query);
  if (args.has("target") && selected)
    return fail(Errc::invalid_params, "--target cannot be combined with selectors such as --node or --label");
  if (args.has("target")) return CallTarget{args.text("target")};
  if (!selected) return CallTarget{};
  if (!args.has("status")) query.add("status", "alive");
  const Result<Value> document = client.get(query.text());
  if (!document) return fail(document.error());
  const Value& nodes = (*document)["nodes"];
  const std::vector<std::string>& names = args.all("node");
  if (nodes.size() == 0 && names.size() == 1 && !is_glob(names.front()))
    return fail(why_not_callable(client, names.front()));
  if (names.size() > 1) warn_of_absent_nodes(cli, client, names, Absent::both);
  if (nodes.size() == 1) return CallTarget{cell_text(nodes[0]["node_id"])};
  if (nodes.size() == 0) return CallTarget{"", true};
  std::string listed, any;
  if (query.text() == "/cluster/nodes?role=" + args.text("role") + "&status=alive")
    any = ", or let the cluster choose one: --target " + args.text("role");
  for (const Value& node : nodes.as_array())
    listed += (listed.empty() ? "" : ", ") + cell_text(node["node_id"]);
  return fail(
      Errc::invalid_params, fmt::format("{} nodes match, but a call goes to one node", nodes.size()),
      Value{{"cause", listed}, {"hint", "select one: --node " + cell_text(nodes[0]["node_id"]) + any}});
}

}  // namespace p2p
