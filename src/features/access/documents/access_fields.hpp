// What the field tables of this folder share.
#pragma once

#include "model/documents/coded_field.hpp"
#include "model/labels.hpp"

namespace p2p {

/// Released clients may send members that these routes have always ignored.
inline constexpr RequestRules ignoring_unknown{.ignores_unknown = true, .null_is_absent = true};

/// In place of the schema `Role`, for someone who may use single sign-on.
inline constexpr const char* role_or_none_schema =
    R"({"type": "string", "enum": ["none", "viewer", "operator", "admin"]})";

struct CheckedLabels {
  using Type = Labels;
  static constexpr const char* schema = R"({"type": "object", "additionalProperties": {"type": "string"}})";

  static Result<Labels> read(const Value& given) { return read_labels(given); }
  static Value write(const Labels& labels) { return labels_value(labels); }
};

/// A name that is only compared. A value of another type is accepted, and matches nothing.
struct ComparedName {
  using Type = std::string;
  static constexpr const char* schema = R"({"type": "string"})";

  static Result<std::string> read(const Value& given) { return given.is_string() ? given.as_string() : ""; }
  static Value write(const std::string& name) { return name; }
};

}  // namespace p2p
