// methods: lists the public methods, or shows one with its parameters and an example call.
#include "cli/commands/calls/methods.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/json/json.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/hints.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/lists.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

bool is_required(const Value& schema, const std::string& name) {
  const Value& required = schema["required"];
  return required.is_array() &&
         std::ranges::find(required.as_array(), Value(name)) != required.as_array().end();
}

/// An example value that fits the schema.
std::string sample_value(const Value& schema) {
  if (!schema["default"].is_null()) return cell_text(schema["default"]);
  if (schema["enum"].size() > 0) return cell_text(schema["enum"][0]);
  const std::string type = schema_type(schema);
  if (type.starts_with("integer") || type.starts_with("number"))
    return schema["minimum"].is_null() ? "1" : cell_text(schema["minimum"]);
  if (type.starts_with("boolean")) return "true";
  if (type.starts_with("array")) return "[]";
  if (type.starts_with("object")) return "{}";
  return "TEXT";
}

std::string parameter_lines(const Value& schema) {
  struct Row {
    std::string name, type, rules, description;
  };
  std::vector<Row> rows;
  std::size_t names = 0, types = 0;
  if (schema["properties"].is_object())
    for (const auto& [name, rules] : schema["properties"].as_object()) {
      rows.push_back({cell_text(Value(name)), schema_type(rules),
                      parameter_rules(rules, is_required(schema, name)),
                      rules["description"].is_null() ? "" : cell_text(rules["description"])});
      names = std::max(names, rows.back().name.size());
      types = std::max(types, rows.back().type.size());
    }
  std::string text;
  for (const Row& row : rows)
    text += fmt::format("  {:<{}}  {:<{}}  {}{}{}\n", row.name, names, row.type, types, row.rules,
                        row.description.empty() ? "" : "   ", row.description);
  return text;
}

std::string example_call(const Value& method) {
  std::string line = "p2p_admin call " + cell_text(Cell::method, method["method"], {});
  const Value& schema = method["params_schema"];
  if (schema["properties"].is_object())
    for (const auto& [name, rules] : schema["properties"].as_object())
      if (is_required(schema, name)) {
        const bool structured =
            schema_type(rules).starts_with("array") || schema_type(rules).starts_with("object");
        line += ' ' + cell_text(Value(name)) + (structured ? ":=" : "=") + sample_value(rules);
      }
  return line;
}

std::string policy_line(const Value& method) {
  const Value& nodes = method["nodes"];
  std::string line = "on " + (nodes.size() == 1 ? cell_text(nodes[0]) : quantity(nodes.size(), "node"));
  if (!method["variants"].is_null()) line += " in " + cell_text(method["variants"]) + " versions that differ";
  const std::string cache = cell_text(Cell::duration, method["cache_ttl_ms"], {});
  line += cache == "-" ? ", no cache" : ", cached " + cache;
  if (!method["cache_scope"].is_null()) line += " for the " + cell_text(method["cache_scope"]);
  if (!method["cache_tags"].is_null()) line += " (tags " + cell_text(method["cache_tags"]) + ')';
  line += ", role " + cell_text(method["role"]) + ", timeout " +
          cell_text(Cell::duration, method["timeout_ms"], {});
  if (method["idempotent"] == Value(true)) line += ", idempotent";
  if (!method["failed_if"].is_null()) line += ", failed if " + cell_text(method["failed_if"]);
  const Value& statistics = method["statistics"];
  if (!statistics["p95_ms"].is_null())
    line += ", p95 " + cell_text(Cell::milliseconds, statistics["p95_ms"], {});
  else if (!statistics["average_ms"].is_null() && statistics["calls"] != Value(0))
    line += ", average " + cell_text(Cell::milliseconds, statistics["average_ms"], {});
  return line;
}

/// "string or integer" for an enum without a type; "any" without an enum.
std::string types_of_choices(const Value& choices) {
  std::vector<std::string_view> types;
  if (choices.is_array())
    for (const Value& choice : choices.as_array())
      if (std::ranges::find(types, kind_name(choice.kind())) == types.end())
        types.push_back(kind_name(choice.kind()));
  return types.empty() ? "any" : fmt::format("{}", fmt::join(types, " or "));
}

bool is_wanted_method(const Invocation& args, const Value& row) {
  if (args.has("role-needed") && cell_text(row["role"]) != args.text("role-needed")) return false;
  return !args.has("cached") || (!row["cache_ttl_ms"].is_null() && row["cache_ttl_ms"] != Value(0));
}

Value wanted_methods(const Invocation& args, Value document) {
  Value matching = Value::array();
  for (const Value& row : document["methods"].as_array())
    if (is_wanted_method(args, row)) matching.push_back(row);
  document.set("total", matching.size());
  document.set("methods", std::move(matching));
  return document;
}

Result<int> show_method(CliContext& cli, P2PClient& client, const MethodPath& path) {
  const Result<Value> method = client.get("/methods/" + path.text());
  if (!method) return fail(with_method_hint(client, path.text(), method.error()));
  if (cli.output == OutputFormat::table || cli.output == OutputFormat::wide)
    cli.terminal.out(method_page(*method));
  else if (cli.output == OutputFormat::name)
    cli.terminal.out(row_name(method_list, *method) + '\n');
  else if (cli.output == OutputFormat::csv)
    print_list(cli, method_list, Value{{"methods", Value::array({*method})}});
  else
    print_document(cli.terminal, cli.output, *method);
  return 0;
}

Result<int> show_methods(const Invocation& args, CliContext& cli, NodeSession& session) {
  P2PClient& client = session.client();
  const std::string argument = args.text("METHOD");
  if (const auto path = MethodPath::parse(argument); path) return show_method(cli, client, *path);
  if (!argument.empty() && !is_service_name(argument))
    return fail(Errc::invalid_params, "'" + argument + "' is not a valid method or service name",
                Value{{"hint", "write service.method, or only the service name"}});
  QueryBuilder query("/methods");
  const std::string service = args.text("service", argument);
  if (!service.empty()) query.add("service", service);
  Result<Value> document = fetch_list(client, query, method_list);
  if (!document) return fail(document.error());
  if (!service.empty() &&
      (*document)["methods"].size() == 0)  // unknown or not running: this route says which
    if (const Result<Value> known = client.get("/local/services/" + percent_encoded(service)); !known)
      return fail(with_service_hint(client, service, known.error()));
  if (args.has("role-needed") || args.has("cached")) document = wanted_methods(args, *std::move(document));
  print_list(cli, method_list, *document);
  return 0;
}

}  // namespace

std::string schema_type(const Value& schema) {
  const Value& type = schema["type"];
  if (type.is_string()) return cell_text(type);
  std::string text;
  if (type.is_array())
    for (const Value& each : type.as_array()) text += (text.empty() ? "" : " or ") + cell_text(each);
  for (const char* choice : {"anyOf", "oneOf"})
    if (schema[choice].is_array())
      for (const Value& each : schema[choice].as_array())
        text += (text.empty() ? "" : " or ") + schema_type(each);
  return text.empty() ? types_of_choices(schema["enum"]) : text;
}

std::string parameter_rules(const Value& schema, bool required) {
  std::string text = required ? "required" : "optional";
  if (const Value& standard = schema["default"]; !standard.is_null())
    text = "default " + cell_text(Value(json::dump(standard)));
  const Value &least = schema["minimum"], &most = schema["maximum"];
  const Value &shortest = schema["minLength"], &longest = schema["maxLength"];
  if (!least.is_null() || !most.is_null())
    text += fmt::format(", {}..{}", least.is_null() ? "" : cell_text(least),
                        most.is_null() ? "" : cell_text(most));
  if (!shortest.is_null() || !longest.is_null())
    text += fmt::format(", {}..{} characters", shortest.is_null() ? "0" : cell_text(shortest),
                        longest.is_null() ? "" : cell_text(longest));
  if (const Value& choices = schema["enum"]; choices.size() > 0) text += ", one of " + cell_text(choices);
  return text;
}

std::string method_page(const Value& method) {
  const std::string description = method["description"].is_null() ? "" : cell_text(method["description"]);
  return fmt::format("{}  {}\n{}  {}\n  try: {}\n", cell_text(Cell::method, method["method"], {}),
                     description, parameter_lines(method["params_schema"]), policy_line(method),
                     example_call(method));
}

Command methods_command() {
  return {
      .name = "methods",
      .purpose = "list public methods, or show the parameters of one",
      .run = &connected<show_methods>,
      .arguments = {{.name = "METHOD",
                     .purpose =
                         "a method (service.method) to show its parameters, or a service to list its methods",
                     .value_kind = ValueKind::method}},
      .options = {{.names = "--service",
                   .value = "NAME",
                   .purpose = "list only the methods of this service",
                   .value_kind = ValueKind::service},
                  {.names = "--role-needed",
                   .value = "ROLE",
                   .purpose = "list only the methods that require this role",
                   .choices = "viewer|operator|admin"},
                  {.names = "--cached", .purpose = "list only the methods whose results are cached"}},
      .option_sets = request_options,
      .examples = {"p2p_admin methods system", "p2p_admin methods system.execute_command"},
      .any_node = true,
      .label = "methods [METHOD]",
      .prints_list = true};
}

}  // namespace p2p
