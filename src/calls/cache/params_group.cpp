#include "cache/params_group.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <ranges>
#include <vector>

#include <fmt/format.h>

#include "base/secrets/digest.hpp"
#include "cache/spelling.hpp"

namespace p2p {
namespace {

/// The same for all spellings of a value. None: unknown.
using Form = std::optional<std::string>;

Form form_of(const Value& value, const Value& schema);

bool lists(const Value& list, const Value& wanted) {
  return list.is_array() && std::ranges::find(list.as_array(), wanted) != list.as_array().end();
}

bool has_type(const Value& schema, const Value& type) {
  return schema["type"] == type || lists(schema["type"], type);
}

/// Judges by `type` and `enum` alone.
bool may_fit(const Value& value, const Value& schema) {
  if (schema["enum"].is_array()) return lists(schema["enum"], value);
  if (schema["type"].is_null()) return true;
  if (value.kind() == Value::Kind::integer || value.kind() == Value::Kind::real)
    return has_type(schema, "number") || has_type(schema, "integer");
  return has_type(schema, kind_name(value.kind()));
}

Form joined(const std::vector<Form>& parts) {
  std::string all;
  for (const Form& part : parts) {
    if (!part) return std::nullopt;
    all.append(std::to_string(part->size())).append(":").append(*part);
  }
  return all;
}

/// What the name of an enumerator stands for, or "read|write". Null for other texts.
Value aliased_value(std::string_view text, const Value& aliases) {
  if (!aliases.is_object()) return {};
  if (const Value* alias = aliases.find(text)) return *alias;
  std::int64_t flags = 0;
  for (const auto name : std::views::split(text, '|')) {
    const Value& flag = aliases[std::string_view(name)];
    if (flag.kind() != Value::Kind::integer) return {};
    flags |= flag.as_int();
  }
  return flags;
}

/// Numbers and booleans have the form of their text, which is how they arrive as the keys of an object.
Form form_of_scalar(const Value& value, const Value& schema) {
  if (schema["enum"].is_array() && !lists(schema["enum"], value)) return std::nullopt;
  const std::string_view format =
      schema["format"].is_string() ? schema["format"].as_string() : std::string_view();
  if (value.is_string()) {
    const Value alias = aliased_value(value.as_string(), schema["x-aliases"]);
    return alias.is_null() ? plain_spelling(value.as_string(), format) : form_of(alias, Value());
  }
  if (value.kind() == Value::Kind::boolean) return value.as_bool() ? "true" : "false";
  if (format == "date-time" || format == "date" || format == "time") return std::nullopt;  // a timestamp
  if (value.kind() == Value::Kind::integer) return plain_spelling(std::to_string(value.as_int()), {});
  return plain_spelling(fmt::format("{}", value.as_double()), {});
}

/// Only a tuple keeps its order: a schema does not tell a list from a set.
Form form_of_items(const Array& items, const Value& schema) {
  const Value& places = schema["items"].is_array() ? schema["items"] : schema["prefixItems"];
  const std::size_t placed = places.is_array() ? places.size() : 0;
  std::vector<Form> parts;
  parts.reserve(items.size());
  for (const Value& item : items)
    parts.push_back(form_of(item, parts.size() < placed ? places[parts.size()] : schema["items"]));
  if (placed == 0) {
    std::ranges::sort(parts);
    parts.erase(std::ranges::unique(parts).begin(), parts.end());
  }
  return joined(parts);
}

/// Whether the schema has an object whose members it does not describe, as where a type contains itself.
bool has_undescribed_object(const Value& schema) {
  if (schema.is_array()) return std::ranges::any_of(schema.as_array(), &has_undescribed_object);
  if (!schema.is_object() || schema["properties"].is_object()) return false;
  if (has_type(schema, "object") && !schema["additionalProperties"].is_object()) return true;
  return std::ranges::any_of(
      std::array{"items", "prefixItems", "additionalProperties", "anyOf", "oneOf", "allOf"},
      [&](const char* keyword) { return has_undescribed_object(schema[keyword]); });
}

/// `is_whole`: the members are the parameters, of which a missing one that may be null is null.
Form form_of_declared(const Value& given, const std::string& name, const Value& schema, bool is_whole) {
  const Value& rules = schema["properties"][name];
  const Value* const fallback = rules.find("default");
  const bool is_null_by_default = is_whole && has_type(rules, "null");
  // Its default is in the code, so any value may be the same as none.
  if (fallback == nullptr && !is_null_by_default && schema["required"].is_array() &&
      !lists(schema["required"], name))
    return "";
  if (rules["readOnly"] == Value(true) || (!is_whole && has_undescribed_object(rules))) return "";
  if (const Value* value = given.find(name)) return form_of(*value, rules);
  if (fallback != nullptr) return form_of(*fallback, rules);
  return is_null_by_default ? form_of(Value(), rules) : std::nullopt;
}

/// A struct ignores members that it does not declare; a map has only such members.
Form form_of_members(const Value& given, const Value& schema, bool is_whole) {
  const Value &declared = schema["properties"], &rest = schema["additionalProperties"];
  std::vector<Form> parts;
  if (given.is_object() && (!declared.is_object() || rest.is_object() || rest == Value(true)))
    for (const auto& [name, value] : given.as_object())
      if (declared.find(name) == nullptr)
        parts.push_back(joined({form_of(name, schema["propertyNames"]), form_of(value, rest)}));
  std::ranges::sort(parts);
  if (declared.is_object())
    for (const Member& member : declared.as_object())
      parts.push_back(form_of_declared(given, member.first, schema, is_whole));
  return joined(parts);
}

/// Which of them the service chooses is not known here, so all that may fit must agree.
Form form_of_alternatives(const Value& value, const Array& alternatives) {
  Form agreed;
  for (const Value& alternative : alternatives) {
    if (!may_fit(value, alternative)) continue;
    Form form = form_of(value, alternative);
    if (!form || (agreed && agreed != form)) return std::nullopt;
    agreed = std::move(form);
  }
  return agreed;
}

Form form_of(const Value& value, const Value& schema) {
  if (value.is_null()) return "null";
  if (schema.find("$ref") != nullptr) return std::nullopt;
  if (schema.find("properties") == nullptr)
    for (const std::string_view keyword : {"anyOf", "oneOf", "allOf"})
      if (schema[keyword].is_array()) return form_of_alternatives(value, schema[keyword].as_array());
  if (value.is_array()) return form_of_items(value.as_array(), schema);
  if (value.is_object()) return form_of_members(value, schema, false);
  return form_of_scalar(value, schema);
}

}  // namespace

std::optional<std::string> params_group(const Value& params, const Value& schema) {
  const Form form = form_of_members(params, schema, true);
  if (!form) return std::nullopt;
  return std::string(as_text(sha256(*form)));
}

}  // namespace p2p
