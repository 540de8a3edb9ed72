#include "cli/commands/apply/file_schemas.hpp"

#include <algorithm>

#include "cli/commands/apply/cluster_file.hpp"
#include "service_layer/openapi/openapi_route.hpp"

namespace p2p {
namespace {

Value schema_for_toml(const Value& schema, bool is_whole = true);

Value toml_schemas_by_name(const Value& schemas) {
  Value kept = Value::object();
  for (const auto& [name, schema] : schemas.as_object())
    if (schema["readOnly"] != Value(true)) kept.set(name, schema_for_toml(schema));
  return kept;
}

/// The value of one keyword; null to leave it out.
Value toml_schema_keyword(const std::string& keyword, Value value) {
  constexpr auto only_for_apis = std::to_array<std::string_view>(
      {"readOnly", "writeOnly", "nullable", "discriminator", "example", "deprecated", "format"});
  if (std::ranges::count(only_for_apis, keyword) > 0 || keyword.starts_with("x-")) return {};
  if (keyword == "properties" || keyword == "patternProperties") return toml_schemas_by_name(value);
  if (keyword == "items" || keyword == "additionalProperties") return schema_for_toml(value);
  if (!value.is_array()) return value;
  Array& items = value.make_array();
  if (keyword == "enum") std::erase(items, Value());
  if (keyword == "type") {
    std::erase(items, Value("null"));
    if (items.size() == 1) return items.front();
  }
  if (keyword == "anyOf" || keyword == "oneOf" || keyword == "allOf") {
    std::erase_if(items, [](const Value& each) { return each["type"] == Value("null"); });
    for (Value& each : items) each = schema_for_toml(each, false);
  }
  return value;
}

/// TOML has no null, and a file has neither the members of responses nor unknown ones. `is_whole`: no other schema adds members.
Value schema_for_toml(const Value& schema, bool is_whole) {
  if (!schema.is_object()) return schema;
  Value result = Value::object();
  for (const auto& [keyword, value] : schema.as_object())
    if (Value kept = toml_schema_keyword(keyword, value); !kept.is_null())
      result.set(keyword, std::move(kept));
  if (is_whole && schema["properties"].is_object() && schema["additionalProperties"].is_null() &&
      schema["allOf"].is_null())
    result.set("additionalProperties", false);
  return result;
}

}  // namespace

Value cluster_file_schema() {
  ApiTexts api = ApiTexts::read({});
  Value members{{"format", Value{{"type", "integer"},
                                 {"enum", Value::array({ClusterDescription::format})},
                                 {"description", "The version of this file's format"}}},
                {"cluster", Value{{"type", "string"},
                                  {"description", "The cluster's id; any other cluster is refused"}}}};
  for (const auto& section : make_file_sections()) members.set(section->name(), section->schema(api.schemas));
  return schema_for_toml(api.inlined(Value{{"$schema", file_schema_draft},
                                           {"title", "A cluster of p2p_admin, for `apply`"},
                                           {"type", "object"},
                                           {"required", Value::array({"format"})},
                                           {"properties", std::move(members)}}));
}

}  // namespace p2p
