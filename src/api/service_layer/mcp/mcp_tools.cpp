#include "service_layer/mcp/mcp_tools.hpp"

#include <algorithm>

#include "auth/policy.hpp"
#include "base/json/json.hpp"
#include "service_layer/rpc/broadcasts.hpp"

namespace p2p::mcp {
namespace {

Value text_schema(std::string_view description) {
  return Value{{"type", "string"}, {"description", description}};
}

Value texts_schema(std::string_view description) {
  return Value{{"type", "array"}, {"items", Value{{"type", "string"}}}, {"description", description}};
}

Value describe_list_nodes() {
  return Value{{"name", list_nodes_tool},
               {"description",
                "Lists the nodes (machines) of the cluster with their id, role, state, labels, tags, "
                "services and load"},
               {"inputSchema", Value{{"type", "object"}, {"additionalProperties", false}}},
               {"outputSchema", Value{{"type", "object"}}},
               {"annotations", Value{{"readOnlyHint", true}, {"destructiveHint", false}}}};
}

Value describe_list_problems() {
  Value tool = describe_list_nodes();
  tool.set("name", list_problems_tool)
      .set("description",
           "Lists what is wrong with the cluster, such as missing machines, failed or unhealthy services and "
           "full "
           "disks; an empty list means that all is healthy");
  return tool;
}

Value describe_broadcast() {
  return Value{
      {"name", broadcast_tool},
      {"description",
       "Runs another tool on many nodes at once (all by default) and returns one result per node. `left` "
       "names machines that were not called because they are off. The result is an error unless `complete` "
       "is true"},
      {"inputSchema",
       Value{{"type", "object"},
             {"properties",
              Value{{"tool", text_schema("name of the tool to run, such as system-ping")},
                    {"arguments", Value{{"type", "object"}, {"description", "arguments for that tool"}}},
                    {"nodes", texts_schema("node ids or patterns: [\"web-*\", \"!web-3\"]")},
                    {"labels", texts_schema("only nodes with all these labels: [\"env=prod\"]")},
                    {"where",
                     texts_schema("only nodes whose facts meet all these conditions: [\"os.id=debian\"]")},
                    {"tags", texts_schema("only nodes with all these tags: [\"zone=a\"]")}}},
             {"required", Value::array({"tool"})},
             {"additionalProperties", false}}},
      {"outputSchema", Value{{"type", "object"}}}};
}

/// The schema of the parameters with `_node` besides. Services in other languages may give any JSON as a schema.
Value input_schema(const OfferedMethod& method) {
  Value schema = json::parse(method.params).value_or(Value::object());
  if (!schema.is_object()) schema = Value::object();
  schema.set("type", "object");
  if (has_node_parameter(method)) return schema;
  Value properties = schema["properties"].is_object() ? schema["properties"] : Value::object();
  properties.set(std::string(node_argument), text_schema("id of the node that runs the tool; default: any"));
  schema.set("properties", std::move(properties));
  return schema;
}

/// What the policy proves. Unless a tool is said to be harmless, clients take it for destructive.
Value annotations(const MethodPolicy& policy) {
  const bool only_reads = policy.cache_ttl_ms > 0 || (policy.role == Role::viewer && policy.idempotent);
  if (only_reads) return Value{{"readOnlyHint", true}, {"destructiveHint", false}, {"idempotentHint", true}};
  return Value{{"readOnlyHint", false}, {"idempotentHint", policy.idempotent}};
}

/// Whether a call with suitable arguments is admitted on `nodes`, although the role is below that of the method.
bool is_admitted(const Rights& rights, const CallerPtr& caller, const OfferedMethod& method,
                 const Rights::Nodes& nodes) {
  const MethodPath path{method.service, method.name};
  if (path != MethodPath{"system", "service_action"})
    return rights.admit_call(caller, path, Value::object(), method.policy.role, nodes).has_value();
  return rights.admit_call(caller, path, {{"action", "status"}}, method.policy.role, nodes) ||
         rights.admit(caller, {.action = Action::unit, .is_follow_up = true}, nodes);  // any unit
}

bool may_call(const Rights& rights, const CallerPtr& caller, const CatalogueView& view,
              const OfferedMethod& method) {
  const MethodPath path{method.service, method.name};
  const bool has_role = covers(caller->role, method.policy.role);
  if (!has_role && !is_admitted(rights, caller, method, {})) return false;
  return std::ranges::any_of(view.nodes_offering(method.path), [&](const CatalogueView::Node* node) {
    return caller->may_call(path, node->id) && (has_role || is_admitted(rights, caller, method, {node->id}));
  });
}

}  // namespace

std::string tool_name(const MethodPath& path) {
  return std::string(path.service).append("-").append(path.method);
}

std::optional<MethodPath> method_of_tool(std::string_view name) {
  const auto hyphen = name.rfind('-');
  if (hyphen == name.npos) return std::nullopt;
  const MethodPath path{name.substr(0, hyphen), name.substr(hyphen + 1)};
  if (!is_service_name(path.service) || !is_method_name(path.method)) return std::nullopt;
  return path;
}

bool has_node_parameter(const OfferedMethod& method) {
  return std::ranges::find(method.parameters, node_argument) != method.parameters.end();
}

Value describe_tool(const OfferedMethod& method, bool has_one_result_schema) {
  Value tool{{"name", tool_name({method.service, method.name})},
             {"description", method.description.empty() ? method.path : method.description},
             {"inputSchema", input_schema(method)}};
  Value result = json::parse(method.result).value_or(Value());
  if (has_one_result_schema && result["type"] == Value("object")) tool.set("outputSchema", std::move(result));
  tool.set("annotations", annotations(method.policy));
  return tool;
}

Result<Value> list_tools(const CatalogueView& view, const Rights& rights, const CallerPtr& caller,
                         std::string_view cursor, const Array& route_tools) {
  Value tools = Value::array();
  auto next = view.methods().begin();
  if (cursor.empty()) {
    if (check_access(policies::read_cluster, *caller))
      tools = Value::array({describe_list_nodes(), describe_list_problems()});
    if (check_access(broadcast_with_rules, *caller, rights.actions_held(*caller)))
      tools.push_back(describe_broadcast());
    for (const Value& tool : route_tools) tools.push_back(tool);
  } else {
    const auto last = method_of_tool(cursor);
    if (!last)
      return fail(Errc::invalid_params,
                  "cursor: expected the nextCursor of the previous tools/list response; omit cursor to get "
                  "the first page");
    next = view.methods().upper_bound(last->text());
  }
  std::string last_name;
  for (; next != view.methods().end(); ++next) {
    const OfferedMethod& method = *view.describe(next->first);
    if (!may_call(rights, caller, view, method)) continue;
    if (tools.size() >= page_size) return Value{{"tools", std::move(tools)}, {"nextCursor", last_name}};
    last_name = tool_name({method.service, method.name});
    tools.push_back(describe_tool(method, std::ranges::all_of(next->second, [&](const auto& offer) {
                                    return offer.definition->result == method.result;
                                  })));
  }
  return Value{{"tools", std::move(tools)}};
}

}  // namespace p2p::mcp
