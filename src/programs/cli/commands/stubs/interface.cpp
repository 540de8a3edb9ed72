#include "cli/commands/stubs/interface.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "cli/output/cells.hpp"

namespace p2p::stubs {
namespace {

using Kind = Type::Kind;

constexpr std::size_t max_schema_depth = 24;  // Python refuses more than 200 nested brackets
/// Bytes of JSON that the references of one schema may expand to. Each level of them can double the output.
constexpr std::size_t max_expansion = std::size_t{256} * 1024;

bool allows_null(const Type& type) {
  return type.kind == Kind::null || std::ranges::any_of(type.literals, &Value::is_null) ||
         (type.kind == Kind::choice && std::ranges::any_of(type.parts, &allows_null));
}

Type choice_of(std::vector<Type> parts) {
  if (parts.empty() || std::ranges::find(parts, Kind::any, &Type::kind) != parts.end()) return {};
  if (parts.size() == 1) return std::move(parts.front());
  bool is_nullable = false;
  for (Type& part : parts) is_nullable = std::exchange(part.is_nullable_result, false) || is_nullable;
  return {.kind = Kind::choice, .parts = std::move(parts), .is_nullable_result = is_nullable};
}

/// Follows a reference such as "#/$defs/Item". Returns null if it leads nowhere.
const Value* referenced(const Value& root, std::string_view reference) {
  if (reference == "#") return &root;
  if (!reference.starts_with("#/")) return nullptr;
  const Value* found = &root;
  for (const std::string_view step : split_text(reference.substr(2), '/'))
    if (found != nullptr) found = found->find(step);
  return found;
}

class SchemaReader {
 public:
  SchemaReader(const Value& root, std::string& loosened) : root_(root), loosened_(loosened) {}

  Type read(const Value& schema) {
    if (std::ranges::find(open_, &schema) != open_.end()) return loosen("a type contains itself");
    if (open_.size() == max_schema_depth) return loosen("a schema is nested too deeply");
    open_.push_back(&schema);
    Type type = read_keywords(schema);
    open_.pop_back();
    const Value* fallback = schema.find("default");
    if ((fallback != nullptr && fallback->is_null()) || schema["nullable"] == Value(true))
      type.is_nullable_result = type.kind != Kind::any && !allows_null(type);
    return type;
  }

 private:
  Type read_keywords(const Value& schema) {
    if (schema["$ref"].is_string()) return read_reference(schema["$ref"].as_string());
    if (const Value* only = schema.find("const")) return read_literals(Array(1, *only));
    if (schema["enum"].is_array()) return read_literals(schema["enum"].as_array());
    if (const Value& all = schema["allOf"]; all.is_array())
      return all.size() == 1 && schema["properties"].is_null() ? read(all[0])
                                                               : loosen("allOf combines several schemas");
    for (const char* keyword : {"anyOf", "oneOf"}) {
      if (!schema[keyword].is_array()) continue;
      Type choice = choice_of(read_each(schema[keyword]));
      if (choice.kind == Kind::any) continue;  // the alternatives may only restrict the type
      return schema["properties"].is_null() ? std::move(choice)
                                            : loosen("an object has both properties and alternatives");
    }
    return read_types(schema);
  }

  Type read_types(const Value& schema) {
    const Value& named = schema["type"];
    if (named.is_null()) return schema["properties"].is_object() ? read_object(schema) : Type{};
    if (!named.is_array()) return read_as(string_or_empty(named), schema);
    std::set<std::string> seen;
    std::vector<Type> parts;
    for (const Value& name : named.as_array())
      if (seen.insert(string_or_empty(name)).second) parts.push_back(read_as(string_or_empty(name), schema));
    return choice_of(std::move(parts));
  }

  Type read_as(const std::string& name, const Value& schema) {
    if (name == "null") return {.kind = Kind::null};
    if (name == "boolean") return {.kind = Kind::boolean};
    if (name == "integer") return {.kind = Kind::integer};
    if (name == "number") return {.kind = Kind::number};
    if (name == "array") return read_array(schema);
    if (name == "object") return read_object(schema);
    if (name != "string") return loosen("a schema names an unknown type");
    return {.kind = Kind::string,
            .format = string_or_empty(schema[schema["format"].is_null() ? "contentEncoding" : "format"])};
  }

  Type read_reference(const std::string& reference) {
    const Value* target = referenced(root_, reference);
    if (target == nullptr) return loosen("a $ref cannot be resolved");
    if (expanded_ <= max_expansion) expanded_ += target->to_json().size();
    return expanded_ <= max_expansion ? read(*target) : loosen("its references expand to more than 256 KiB");
  }

  Type read_literals(const Array& values) {
    const auto is_nested = [](const Value& value) { return value.is_array() || value.is_object(); };
    if (values.empty() || std::ranges::any_of(values, is_nested))
      return loosen("an enum is empty or has arrays or objects");
    return {.kind = Kind::literals, .literals = values};
  }

  Type read_array(const Value& schema) {
    const Value& first = schema[schema["items"].is_array() ? "items" : "prefixItems"];
    if (!first.is_array() || first.size() == 0)
      return {.kind = Kind::array, .parts = {read_optional(schema["items"])}};
    if (schema["minItems"] == Value(first.size()) && schema["maxItems"] == Value(first.size()))
      return {.kind = Kind::tuple, .parts = read_each(first)};
    return {.kind = Kind::array, .parts = {loosen("a tuple has no fixed length")}};
  }

  /// Unlike in JSON Schema, an object with properties is closed unless it says otherwise, or no misspelling would be found.
  Type read_object(const Value& schema) {
    Type object{.kind = Kind::record, .fields = read_fields(schema)};
    const Value& rest = schema["additionalProperties"];
    if (schema["patternProperties"].is_object())
      object.parts.push_back(loosen("an object has patternProperties"));
    else if (rest.is_null() ? object.fields.empty() : rest != Value(false))
      object.parts.push_back(read_optional(rest));
    if (object.fields.empty() && !object.parts.empty()) object.kind = Kind::map;
    return object;
  }

  std::vector<Field> read_fields(const Value& schema) {
    std::map<std::string, const Value*> properties;
    std::set<std::string> required;
    const Value untyped;
    if (schema["required"].is_array())
      for (const Value& name : schema["required"].as_array())
        if (name.is_string()) required.insert(name.as_string());
    for (const std::string& name : required) properties[name] = &untyped;
    if (schema["properties"].is_object())
      for (const auto& [name, property] : schema["properties"].as_object()) properties[name] = &property;

    std::vector<Field> fields;
    for (const auto& [name, property] : properties) {
      Field field{name, string_or_empty((*property)["description"]), read(*property),
                  required.contains(name)};
      // A struct of C++ requires no member, and returns all. Some methods leave out those that are null.
      const bool is_of_struct = schema["required"].is_null() && !allows_null(field.type);
      field.is_guaranteed = field.is_required || is_of_struct || property->find("default") != nullptr ||
                            (*property)["readOnly"] == Value(true);
      fields.push_back(std::move(field));
    }
    return fields;
  }

  Type read_optional(const Value& schema) { return schema.is_object() ? read(schema) : Type{}; }

  std::vector<Type> read_each(const Value& schemas) {
    std::vector<Type> types;
    for (const Value& schema : schemas.as_array()) types.push_back(read(schema));
    return types;
  }

  Type loosen(const char* reason) {
    loosened_ = reason;
    return {};
  }

  const Value& root_;
  std::string& loosened_;
  std::vector<const Value*> open_;  // from the root to the schema that is being read
  std::size_t expanded_ = 0;
};

Type read_params(const Value& schema, std::string& loosened) {
  Type params = SchemaReader(schema, loosened).read(schema);
  if (params.kind == Kind::map) params.kind = Kind::record;
  if (params.kind == Kind::record) return params;
  if (params.kind != Kind::any) loosened = "its parameters are not a single object";
  return {.kind = Kind::record, .parts = {Type{}}};
}

}  // namespace

Method read_method(const Value& document) {
  Method method;
  method.description = string_or_empty(document["description"]);
  method.params = read_params(document["params_schema"], method.loosened);
  method.is_stream = document["stream"] == Value(true);
  const Value& result = method.is_stream ? document["result_schema"]["items"] : document["result_schema"];
  method.result = SchemaReader(result, method.loosened).read(result);
  method.is_public = document["public"] != Value(false);
  method.is_broadcastable = document["broadcastable"] != Value(false);
  // Lint reports the inherited methods as C++ declares them, and a folder must give the same stubs as a cluster.
  const bool is_inherited =
      document["name"] == Value("health_check") || document["name"] == Value("get_service_info");
  if (is_inherited && method.result.kind == Kind::map) method.result = {};
  return method;
}

}  // namespace p2p::stubs
