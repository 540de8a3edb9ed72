#include "service_layer/openapi/schema_example.hpp"

#include <algorithm>
#include <cmath>
#include <string>
#include <string_view>

namespace p2p {
namespace {

constexpr int deepest = 8;  // an example that is nested deeper helps nobody

std::optional<Value> example_at(const Value& schema, int depth);

bool is_number(const Value& value) {
  return value.kind() == Value::Kind::integer || value.kind() == Value::Kind::real;
}

/// "integer" of "integer", and of ["integer", "null"].
std::string_view type_of_schema(const Value& schema) {
  const Value& type = schema["type"];
  if (type.is_string()) return type.as_string();
  if (type.is_array())
    for (const Value& one : type.as_array())
      if (one.is_string() && one.as_string() != "null") return one.as_string();
  return schema["properties"].is_object() ? "object" : "";
}

std::optional<Value> example_text(const Value& schema) {
  if (!schema["pattern"].is_null() || !schema["format"].is_null()) return std::nullopt;
  std::string text = "text";
  const Value &least = schema["minLength"], &most = schema["maxLength"];
  if (least.kind() == Value::Kind::integer && least.as_int() > 64) return std::nullopt;
  if (least.kind() == Value::Kind::integer && least.as_int() > 4)
    text.resize(static_cast<std::size_t>(least.as_int()), 't');
  if (most.kind() == Value::Kind::integer && most.as_int() < 4)
    text.resize(static_cast<std::size_t>(std::max<std::int64_t>(most.as_int(), 0)));
  return Value(std::move(text));
}

std::optional<Value> example_number(const Value& schema, bool is_integer) {
  if (!schema["multipleOf"].is_null()) return std::nullopt;
  double number = 1;
  const auto at_least = [&](const Value& bound, double more) {
    if (is_number(bound)) number = std::max(number, bound.as_double() + more);
  };
  const auto at_most = [&](const Value& bound, double less) {
    if (is_number(bound)) number = std::min(number, bound.as_double() - less);
  };
  at_most(schema["maximum"], 0);
  at_most(schema["exclusiveMaximum"], 1);
  at_least(schema["minimum"], 0);
  at_least(schema["exclusiveMinimum"], 1);
  if (std::abs(number) > 1e15) return std::nullopt;
  return is_integer ? Value(static_cast<std::int64_t>(std::ceil(number))) : Value(number);
}

std::optional<Value> example_array(const Value& schema, int depth) {
  const Value& least = schema["minItems"];
  if (least.kind() == Value::Kind::integer && least.as_int() > 1) return std::nullopt;
  std::optional<Value> item = example_at(schema["items"], depth + 1);
  if (item) return Value::array({*std::move(item)});
  return least.kind() == Value::Kind::integer && least.as_int() > 0 ? std::nullopt
                                                                    : std::optional(Value::array());
}

std::optional<Value> example_object(const Value& schema, int depth) {
  Value example = Value::object();
  const Value &properties = schema["properties"], &required = schema["required"];
  const auto is_required = [&](const std::string& name) {
    return required.is_array() &&
           std::ranges::find(required.as_array(), Value(name)) != required.as_array().end();
  };
  if (!properties.is_object()) return example;
  for (const auto& [name, property] : properties.as_object()) {
    const bool needed = is_required(name);
    if (!needed && property["default"].is_null()) continue;
    std::optional<Value> value = example_at(property, depth + 1);
    if (!value && needed) return std::nullopt;
    if (value) example.set(name, *std::move(value));
  }
  return example;
}

std::optional<Value> example_at(const Value& schema, int depth) {
  if (depth > deepest) return std::nullopt;
  if (!schema["examples"][0].is_null()) return schema["examples"][0];
  for (const char* key : {"example", "default", "const"})
    if (!schema[key].is_null()) return schema[key];
  if (!schema["enum"][0].is_null()) return schema["enum"][0];
  const std::string_view type = type_of_schema(schema);
  if (type == "string") return example_text(schema);
  if (type == "integer" || type == "number") return example_number(schema, type == "integer");
  if (type == "boolean") return Value(true);
  if (type == "array") return example_array(schema, depth);
  if (type == "object") return example_object(schema, depth);
  for (const char* key : {"anyOf", "oneOf"})
    if (schema[key].size() > 0) return example_at(schema[key][0], depth + 1);
  // Without a type nearly anything is valid; but what the schema refers to or combines is not known here.
  const bool is_open = schema["$ref"].is_null() && schema["allOf"].is_null();
  return is_open ? std::optional(Value::object()) : std::nullopt;
}

}  // namespace

std::optional<Value> example_of(const Value& schema) { return example_at(schema, 0); }

}  // namespace p2p
