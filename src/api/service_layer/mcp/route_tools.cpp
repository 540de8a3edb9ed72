#include "service_layer/mcp/route_tools.hpp"

#include <algorithm>
#include <array>

#include <fmt/ranges.h>

#include "fleet/broadcast.hpp"
#include "model/value_text.hpp"
#include "service_layer/mcp/mcp_tools.hpp"
#include "service_layer/mcp/result_size.hpp"
#include "service_layer/openapi/openapi_route.hpp"

namespace p2p::mcp {
namespace {

constexpr std::size_t max_machines_in_summary = 10;  // the rows of the result have all
constexpr std::string_view runbook_prefix = "runbook_";
constexpr std::array<std::string_view, 7> selector_arguments{"node", "role",    "label", "where",
                                                             "tag",  "service", "status"};

Verdict judge_facts(const Value& page) {
  Verdict verdict;
  if (page["next_cursor"].is_string()) verdict.summary = "More machines remain; pass next_cursor as cursor.";
  report_machines(verdict, "Off, so the facts are the last known ones",
                  machines_where(page["machines"], &is_off));
  report_machines(verdict, "No facts",
                  machines_where(page["machines"], [](const Value& row) { return !row["error"].is_null(); }));
  return verdict;
}

Verdict judge_copies(const Value& page) {
  Verdict verdict;
  report_machines(verdict, "No data", machines_where(page["nodes"], [](const Value& row) {
                    return row["outcome"] != Value("ok");
                  }));
  return verdict;
}

std::vector<RouteTool> make_route_tools() {
  std::vector<RouteTool> tools{
      {.name = "list_facts",
       .operation = "listFacts",
       .description = "Lists facts about machines, such as their operating system, hardware and packages. "
                      "Example: {\"keys\": \"os.*\", \"node\": [\"web-*\"]}",
       .only_reads = true,
       .paged_rows = "machines",
       .judge = &judge_facts},
      {.name = "list_fact_keys",
       .operation = "listFactKeys",
       .description = "Lists the keys of the facts that machines have, for list_facts and for `where`",
       .only_reads = true},
      {.name = "list_services",
       .operation = "listServiceTotals",
       .description = "Lists the services with their health. Those of the kind `program` are ordinary "
                      "programs, which have addresses instead of methods.",
       .only_reads = true,
       .judge = &judge_copies},
      {.name = "list_service_copies",
       .operation = "listServiceCopies",
       .description = "Lists the copies of a service with their health, errors, addresses and recent log "
                      "lines. Example: {\"name\": \"shop\"}",
       .only_reads = true,
       .judge = &judge_copies},
      {.name = "list_endpoints",
       .operation = "listEndpoints",
       .description = "Lists the address and port of each copy of the services that are ordinary programs, "
                      "and whether proxies send it requests. Example: {\"service\": \"shop\"}",
       .only_reads = true}};
  std::ranges::move(job_tools(), std::back_inserter(tools));
  return tools;
}

const std::vector<RouteTool>& all_route_tools() {
  static const std::vector<RouteTool> tools = make_route_tools();
  return tools;
}

Value closed_object(Value properties, Value required) {
  return Value{{"type", "object"},
               {"properties", std::move(properties)},
               {"required", std::move(required)},
               {"additionalProperties", false}};
}

/// The members of the route's body and its parameters, as one object.
Value arguments_schema(const ApiContext& api, const RouteTool& tool, const Route& route) {
  static const ApiTexts texts = ApiTexts::read(api.routes);
  const Value operation = describe_route(route, texts, false).value_or(Value());
  const Value body = texts.inlined(operation["requestBody"]["content"][route.doc.body_media]["schema"]);
  Value properties = body["properties"].is_object() ? body["properties"] : Value::object();
  Value required = body["required"].is_array() ? body["required"] : Value::array();
  for (const Value& parameter : items_of(operation["parameters"])) {
    if (!parameter["name"].is_string()) continue;  // a reference to a header
    properties.set(
        parameter["name"].as_string(),
        texts.inlined(parameter["schema"]).set("description", parameter["description"].get<std::string>()));
    if (parameter["required"] == Value(true)) required.push_back(parameter["name"]);
  }
  for (const auto& [name, schema] : tool.arguments)
    for (const auto& [keyword, value] : schema.as_object())
      properties.set(name, Value(properties[name]).set(keyword, value));
  std::erase_if(properties.make_object(),
                [&](const Member& member) { return std::ranges::count(tool.without, member.first) > 0; });
  return closed_object(std::move(properties), std::move(required));
}

/// The route checks the values.
Result<void> check_tool_arguments(const Value& arguments, const Value& schema, const Route& route) {
  std::vector<std::string_view> known;
  for (const Member& property : schema["properties"].as_object()) known.push_back(property.first);
  for (const auto& [name, value] : arguments.as_object()) {
    if (std::ranges::count(known, name) == 0)
      return fail(Errc::invalid_params, fmt::format("{}: unknown argument; expected {}", name.substr(0, 64),
                                                    fmt::join(known, ", ")));
    // A URL cannot express it, and a selector that is left out selects everything.
    if (value == Value::array() && std::ranges::count(route.query, name) > 0)
      return fail(Errc::invalid_params, name + ": the list is empty; give a value or omit the argument");
    if (value.is_null() && std::ranges::count(selector_arguments, name) > 0)
      return fail(Errc::invalid_params, name + ": the selector is null; give a value or omit the argument");
  }
  for (const Value& name : schema["required"].as_array())
    if (const Value& value = arguments[name.as_string()]; value.is_null() || value == Value(""))
      return fail(Errc::invalid_params, name.as_string() + ": this argument is required");
  return {};
}

/// The arguments of start_job that a runbook leaves to its caller. Patterns are only described, because a client would
/// read RE2's syntax as JavaScript's.
Value runbook_schema(const ApiContext& api, const Value& params) {
  Value properties = Value::object(), required = Value::array();
  for (const Value& param : items_of(params)) {
    Value schema{{"type", "string"},
                 {"description", "The whole value must match: " + param["pattern"].get<std::string>()}};
    if (param["default"].is_null())
      required.push_back(param["name"]);
    else
      schema.set("default", param["default"]);
    properties.set(param["name"].as_string(), std::move(schema));
  }
  static const Value of_job =
      arguments_schema(api, *find_route_tool(api, "start_job"), *route_of_operation(api, "startJob"));
  Value arguments{
      {"params", closed_object(std::move(properties), required)},
      {"select", Value(of_job["properties"]["select"])
                     .set("description", R"(Narrows the runbook's machines: {"nodes": ["db-1"]})")}};
  for (const char* name : {"accept", "dry_run", "key", "wait_ms"})
    arguments.set(name, of_job["properties"][name]);
  return closed_object(std::move(arguments), required.size() > 0 ? Value::array({"params"}) : required);
}

Value tool_definition(std::string_view name, std::string_view description, Value schema, bool only_reads) {
  return Value{{"name", name},
               {"description", description},
               {"inputSchema", std::move(schema)},
               {"outputSchema", Value{{"type", "object"}}},
               {"annotations", Value{{"readOnlyHint", only_reads}, {"destructiveHint", !only_reads}}}};
}

/// Truncating a page would make its cursor skip rows.
void request_fitting_page(const RouteCallPtr& call, const RouteTool& tool, const Value& arguments) {
  call->request(tool.operation, arguments, [call, &tool, arguments](const Value& response) {
    const std::size_t rows = response[tool.paged_rows].size(), bytes = json::dump(response).size();
    if (rows > 1 && bytes > max_page_bytes && !call->should_stop()) {
      const std::size_t fewer = std::max<std::size_t>(1, rows * max_page_bytes / bytes * 9 / 10);
      return request_fitting_page(call, tool, Value(arguments).set("limit", fewer));
    }
    call->finish(tool.judge == nullptr ? Verdict() : tool.judge(response), response);
  });
}

}  // namespace

Array describe_route_tools(const ApiContext& api, const Caller& caller) {
  Array tools;
  for (const RouteTool& tool : all_route_tools()) {
    const Route* const route = route_of_operation(api, tool.operation);
    if (route == nullptr || !check_policy(api, route->policy, caller)) continue;
    tools.push_back(
        tool_definition(tool.name, tool.description, arguments_schema(api, tool, *route), tool.only_reads));
  }
  return tools;
}

const RouteTool* find_route_tool(const ApiContext& api, std::string_view name) {
  const auto tool = std::ranges::find(all_route_tools(), name, &RouteTool::name);
  return tool == all_route_tools().end() || route_of_operation(api, tool->operation) == nullptr ? nullptr
                                                                                                : &*tool;
}

void call_route_tool(ApiContext& api, const Request& request, McpReply reply, const RouteTool& tool,
                     const Value& arguments) {
  const Route& route = *route_of_operation(api, tool.operation);
  if (const auto valid = check_tool_arguments(arguments, arguments_schema(api, tool, route), route); !valid)
    return reply.send_tool_failure(valid.error());
  const auto call = std::make_shared<RouteCall>(api, request, std::move(reply));
  if (tool.run != nullptr) return tool.run(call, tool.operation, arguments);
  request_fitting_page(call, tool, arguments);
}

void send_with_runbook_tools(ApiContext& api, const Request& request, McpReply reply, Value page) {
  const Route* const route = route_of_operation(api, "listRunbooks");
  if (route == nullptr || !check_policy(api, route->policy, *request.caller)) return reply.send_result(page);
  const auto call = std::make_shared<RouteCall>(api, request, std::move(reply));
  // Also for a refusal: a worker has no runbooks.
  const RouteCall::Step send = [&api, call, page = std::move(page)](const Value& list) mutable {
    Value tools = page["tools"];
    for (const Value& row : items_of(list["runbooks"])) {
      const std::string name = std::string(runbook_prefix) + row["name"].as_string();
      std::string machines = "ALL machines";
      if (row["in"].is_string()) machines = "one machine that has the service " + row["in"].as_string();
      if (row["select"].size() > 0) machines = json::dump(row["select"]);
      const std::string about =
          fmt::format("Starts a saved {} job on {}, and follows it as follow_job does. {}",
                      plain_text(row["kind"]), machines, row["description"].get<std::string>());
      if (is_runbook_tool(api, name))
        tools.push_back(tool_definition(name, about, runbook_schema(api, row["params"]), false));
    }
    call->reply().send_result(page.set("tools", std::move(tools)));
  };
  call->request("listRunbooks", Value::object(), send, send);
}

bool is_runbook_tool(const ApiContext& api, std::string_view name) {
  if (!name.starts_with(runbook_prefix) || find_route_tool(api, "start_job") == nullptr) return false;
  const auto method = method_of_tool(name);
  return !method || api.node.catalogue()->describe(method->text()) == nullptr;
}

void call_runbook_tool(ApiContext& api, const Request& request, McpReply reply, std::string_view name,
                       Value arguments) {
  if (const auto valid =
          check_tool_arguments(arguments, runbook_schema(api, {}), *route_of_operation(api, "startJob"));
      !valid)
    return reply.send_tool_failure(valid.error());
  call_route_tool(api, request, std::move(reply), *find_route_tool(api, "start_job"),
                  arguments.set("runbook", name.substr(runbook_prefix.size())));
}

void report_machines(Verdict& verdict, std::string_view what, const std::vector<std::string>& ids) {
  if (ids.empty()) return;
  verdict.is_error = true;
  verdict.summary += fmt::format("{}{}: {}.", verdict.summary.empty() ? "" : " ", what,
                                 names_text(ids, max_machines_in_summary));
}

std::vector<std::string> machines_where(const Value& rows, const std::function<bool(const Value&)>& matches) {
  std::vector<std::string> ids;
  for (const Value& row : items_of(rows))
    if (matches(row)) ids.push_back(row["node_id"].get<std::string>());
  return ids;
}

}  // namespace p2p::mcp
