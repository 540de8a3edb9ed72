#include "service_layer/openapi/openapi_method.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "service_layer/openapi/openapi_route.hpp"
#include "service_layer/openapi/schema_example.hpp"

namespace p2p {
namespace {

constexpr std::size_t named_nodes = 5;  // of thousands that offer a method only these are named

/// References mean places in the schema's own document, which are not in this one.
bool has_reference(const Value& schema) {
  if (schema.is_array()) return std::ranges::any_of(schema.as_array(), has_reference);
  if (!schema.is_object()) return false;
  return std::ranges::any_of(schema.as_object(), [](const Member& member) {
    return member.first == "$ref" || member.first == "$dynamicRef" || has_reference(member.second);
  });
}

void write_schema(const Value& schema, const Value& method, std::string& out) {
  if (!schema.is_object()) {
    out += "{}";
  } else if (has_reference(schema)) {
    out += R"({"description":)";
    json::write_string("GET /methods/" + method["method"].as_string() + " has the schema", out);
    out += '}';
  } else {
    json::write(schema, out);
  }
}

std::string duration_text(std::int64_t ms) {
  if (ms % 1000 != 0) return std::to_string(ms) + " ms";
  return std::to_string(ms / 1000) + " s";
}

std::string nodes_text(const Value& nodes) {
  std::string text;
  const std::size_t shown = nodes.size() <= named_nodes + 1 ? nodes.size() : named_nodes;
  for (std::size_t i = 0; i < shown; ++i) {
    const bool is_last = i + 1 == nodes.size();
    text += (i == 0 ? "" : is_last ? " and " : ", ") + nodes[i].as_string();
  }
  if (shown < nodes.size())
    text += " and " + std::to_string(nodes.size() - shown) +
            (nodes.size() - shown == 1 ? " more node" : " more nodes");
  return text;
}

/// "`success` is not set" for "!success".
std::string failure_text(std::string_view rule) {
  const bool opposite = rule.starts_with('!');
  return '`' + std::string(rule.substr(opposite ? 1 : 0)) + (opposite ? "` is not set" : "` is set");
}

std::string details(const Value& method) {
  std::string text = "Required role: " + method["role"].as_string() + ", timeout " +
                     duration_text(method["timeout_ms"].as_int());
  if (method["idempotent"].get<bool>()) text += ", can be repeated safely";
  if (method["stream"].get<bool>()) text += ", streams its result";
  if (const std::int64_t kept = method["cache_ttl_ms"].as_int(); kept > 0)
    text += ", results are cached for " + duration_text(kept);
  if (const Value& rule = method["failed_if"]; rule.is_string())
    text += ", its result counts as a failure if " + failure_text(rule.as_string());
  text += ".\n\nRuns on " + nodes_text(method["nodes"]) + '.';
  if (method["variants"].get<std::int64_t>() > 1)
    text += " Nodes have different versions of this method; this is the most common one.";
  return text;
}

void write_request(const Value& method, std::string& out) {
  const Value& params = method["params_schema"];
  const bool is_needed = params["required"].size() > 0;
  out += R"({"content":{"application/json":{"schema":{"type":"object",)";
  if (is_needed) out += R"("required":["params"],)";
  out += R"("properties":{"params":)";
  write_schema(params, method, out);
  out += R"(,"target":{"$ref":"#/components/schemas/Target"})"
         R"(,"timeout_ms":{"$ref":"#/components/schemas/Timeout"},"id":{"$ref":"#/components/schemas/Id"}}})";
  if (const auto example = has_reference(params) ? std::nullopt : example_of(params)) {
    out += R"(,"example":{"params":)";
    json::write(*example, out);
    out += '}';
  }
  out += is_needed ? R"(}},"required":true})" : "}}}";
}

void write_response(const Value& method, std::string& out) {
  out += R"({"description":"The result","content":{"application/json":{"schema":{"type":"object",)"
         R"("required":["result","error","id"],"properties":{"result":)";
  write_schema(method["result_schema"], method, out);
  out += R"(,"error":{"type":"null"},"id":{"$ref":"#/components/schemas/Id"}}}})";
  if (method["stream"].get<bool>())
    out += R"(,"application/x-ndjson":{"schema":{"$ref":"#/components/schemas/Lines"}})"
           R"(,"text/event-stream":{"schema":{"$ref":"#/components/schemas/Events"}})";
  out += "}}";
}

}  // namespace

void write_method(const Value& method, std::string_view id, std::string& out) {
  const std::string &path = method["method"].as_string(), &text = method["description"].as_string();
  const auto member = [&out](std::string_view key, const Value& value) {
    out.append(",\"").append(key).append("\":");
    json::write(value, out);
  };
  out += R"({"operationId":)";
  json::write_string(id, out);
  member("tags", Value::array({method["service"]}));
  member("summary", text.empty() ? path : text);
  member("description", details(method));
  member("security", security_of(method["role"].as_string()));
  out += R"(,"parameters":[{"$ref":"#/components/parameters/IdempotencyKey"}],"requestBody":)";
  write_request(method, out);
  out += R"(,"responses":{"200":)";
  write_response(method, out);
  out += R"(,"4XX":{"$ref":"#/components/responses/RefusedCall"})"
         R"(,"5XX":{"$ref":"#/components/responses/FailedCall"}},"x-p2p":{"role":)";
  json::write(method["role"], out);
  member("scope", "rpc:" + path);
  for (const char* key : {"timeout_ms", "idempotent", "stream"}) member(key, method[key]);
  if (!method["failed_if"].is_null()) member("failed_if", method["failed_if"]);
  out += "}}";
}

}  // namespace p2p
