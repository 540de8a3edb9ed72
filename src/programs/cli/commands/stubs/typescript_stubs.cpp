// Fills the interface `Services`, from which the Node.js SDK derives the type of its proxy.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/commands/stubs/generators.hpp"
#include "cli/commands/stubs/source_text.hpp"

namespace p2p::stubs {
namespace {

/// The first line of a member, up to the end of its name.
std::string ts_member(const std::string& indent, const std::string& name, const std::string& description) {
  const std::string comment =
      description.empty() ? "" : fmt::format("{}/** {} */\n", indent, comment_text(description));
  return comment + indent + (is_identifier(name) ? name : string_literal(name));
}

std::string ts_type(const Type& type, Use use, const std::string& indent);

std::string ts_record(const Type& record, Use use, const std::string& indent) {
  if (record.fields.empty())
    return fmt::format("Record<string, {}>",
                       record.parts.empty() ? "never" : ts_type(record.parts[0], use, indent));
  const std::string inner = indent + "  ";
  std::string text = "{\n";
  for (const Field& field : record.fields) {
    const bool is_present = use == Use::argument ? field.is_required : field.is_guaranteed;
    text += fmt::format("{}{}: {};\n", ts_member(inner, field.name, field.description), is_present ? "" : "?",
                        ts_type(field.type, use, inner));
  }
  if (!record.parts.empty()) text += inner + "[name: string]: any;\n";  // it must cover the named members too
  return text + indent + '}';
}

std::vector<std::string> ts_parts(const Type& type, Use use, const std::string& indent) {
  std::vector<std::string> parts;
  parts.reserve(type.parts.size() + type.literals.size());
  for (const Type& part : type.parts) parts.push_back(ts_type(part, use, indent));
  for (const Value& value : type.literals)
    parts.push_back(value.is_string() ? string_literal(value.as_string()) : value.to_json());
  return parts;
}

std::string ts_declared_type(const Type& type, Use use, const std::string& indent) {
  const bool is_argument = use == Use::argument;
  switch (type.kind) {
    case Type::Kind::any: break;
    case Type::Kind::null: return "null";
    case Type::Kind::boolean: return "boolean";
    case Type::Kind::integer: return is_argument ? "number | bigint" : "number";
    case Type::Kind::number: return "number";
    case Type::Kind::string:
      if (is_argument && type.format == "base64") return "string | Uint8Array";
      return is_argument && type.format == "date-time" ? "string | Date" : "string";
    case Type::Kind::array:
      return fmt::format("{}Array<{}>", is_argument ? "Readonly" : "", ts_type(type.parts[0], use, indent));
    case Type::Kind::tuple:
      return fmt::format("{}[{}]", is_argument ? "readonly " : "",
                         fmt::join(ts_parts(type, use, indent), ", "));
    case Type::Kind::map:
    case Type::Kind::record: return ts_record(type, use, indent);
    case Type::Kind::literals:
    case Type::Kind::choice:
      return fmt::format("{}", fmt::join(distinct(ts_parts(type, use, indent)), " | "));
  }
  return "any";
}

std::string ts_type(const Type& type, Use use, const std::string& indent) {
  return ts_declared_type(type, use, indent) +
         (use == Use::result && type.is_nullable_result ? " | null" : "");
}

std::string ts_method(const std::string& name, const Method& method) {
  const std::string indent(8, ' ');
  return fmt::format("{1}: {{\n{0}params: {2};\n{0}result: {3};\n{0}stream: {4};\n      }};\n", indent,
                     ts_member("      ", name, method.description),
                     ts_type(method.params, Use::argument, indent),
                     ts_type(method.result, Use::result, indent), method.is_stream);
}

}  // namespace

std::string typescript_stubs(const Services& services) {
  std::string text =
      "import \"p2p-admin-service\";\n\ndeclare module \"p2p-admin-service\" {\n  interface Services {\n";
  for (const auto& [service, methods] : services) {
    text += ts_member("    ", service, "") + ": {\n";
    for (const auto& [name, method] : methods) text += ts_method(name, method);
    text += "    };\n";
  }
  return text + "  }\n}\n";
}

}  // namespace p2p::stubs
