#include "cli/commands/calls/parameters.hpp"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/text_encoding.hpp"
#include "base/text/trimmed.hpp"
#include "base/text/utf8.hpp"
#include "base/time/units.hpp"

namespace p2p {
namespace {

/// The types that a schema allows, including those in anyOf and oneOf.
void collect_types(const Value& schema, std::vector<std::string>& types) {
  if (schema["type"].is_string()) types.push_back(schema["type"].as_string());
  if (schema["type"].is_array())
    for (const Value& type : schema["type"].as_array())
      if (type.is_string()) types.push_back(type.as_string());
  for (const char* choice : {"anyOf", "oneOf"})
    if (schema[choice].is_array())
      for (const Value& each : schema[choice].as_array()) collect_types(each, types);
}

bool has_type_of(const Value& value, const std::vector<std::string>& types) {
  for (const std::string& type : types) {
    if (type == kind_name(value.kind())) return true;
    if (type == "number" && value.kind() == Value::Kind::integer) return true;
  }
  return false;
}

Result<Value> parse(const ParameterWord& word, const std::string& text) {
  Result<Value> value = json::parse(text);
  if (value) return value;
  return fail(
      Errc::invalid_params, fmt::format("{}: {}", word.name, value.error().message()),
      Value{{"hint", fmt::format("'{}:=' expects JSON; for text, write {}=TEXT", word.name, word.name)}});
}

/// The first number outside of quotes whose digits would change: "1.10 would arrive as 1.1". Empty when there is none.
std::string changed_number(std::string_view text) {
  constexpr std::string_view digits = "+-.0123456789eE";
  bool quoted = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '\\')
      ++at;
    else if (text[at] == '"')
      quoted = !quoted;
    else if (!quoted && (text[at] == '-' || (text[at] >= '0' && text[at] <= '9'))) {
      const std::string_view number = text.substr(at, text.find_first_not_of(digits, at) - at);
      const Result<Value> read = json::parse(number);
      if (read && json::dump(*read) != number)
        return fmt::format("the number {} would be changed to {} when it is read as JSON", number,
                           json::dump(*read));
      at += number.size() - 1;
    }
  }
  return {};
}

/// Without a type in the schema, JSON is taken as JSON if the node gets exactly what was typed: 1.5, but not 1.10.
Result<Value> guess_value(const std::string& name, const std::string& text) {
  Result<Value> read = json::parse(text);
  if (!read) return text;
  if (!read->is_array() && !read->is_object())
    return read->is_string() || json::dump(*read) == text ? read : text;
  const std::string changed = changed_number(text);
  if (changed.empty()) return read;
  return fail(Errc::invalid_params, name + ": " + changed,
              Value{{"hint", fmt::format("to keep the number as typed, put it in double quotes, which makes "
                                         "it a string; to accept the change, write {0}:= instead of {0}=",
                                         name)}});
}

/// What a number counts, by its name and description: "seconds", "milliseconds", or nothing.
std::string_view unit_of(const std::string& name, const Value& schema) {
  const std::string about = schema["description"].is_string() ? schema["description"].as_string() : "";
  if (name.ends_with("_ms") || about.contains("milliseconds")) return "milliseconds";
  if (name.ends_with("_s") || name.ends_with("_seconds") || about.contains("seconds")) return "seconds";
  return {};
}

/// "10s" for a parameter that is a number.
Result<Value> number_of_span(const std::string& name, const std::string& text, const Value& schema,
                             std::chrono::nanoseconds span) {
  const std::string_view unit = unit_of(name, schema);
  const std::chrono::nanoseconds one =
      unit == "seconds" ? std::chrono::seconds(1) : std::chrono::milliseconds(1);
  if (!unit.empty() && span % one == std::chrono::nanoseconds(0)) return span / one;
  return fail(Errc::invalid_params, fmt::format("{}: '{}' is not a number", name, text),
              Value{{"hint", unit.empty() ? "write a number without a unit; 'p2p_admin methods "
                                            "SERVICE.METHOD' describes the method's parameters"
                                          : fmt::format("write a whole number of {}", unit)}});
}

/// True, yes and on, as other languages and tools write them.
std::optional<bool> read_boolean(std::string_view written) {
  const std::string text = lower_case(written);
  if (text == "true" || text == "yes" || text == "on") return true;
  if (text == "false" || text == "no" || text == "off") return false;
  return std::nullopt;
}

/// `text` converted to the type in the parameter's schema. If that fails it stays text, and the node reports the error.
Result<Value> value_by_schema(const std::string& name, const std::string& text, const Value& schema) {
  std::vector<std::string> types;
  collect_types(schema, types);
  const auto allows = [&](const char* type) { return std::ranges::find(types, type) != types.end(); };
  if (types.empty()) return guess_value(name, text);
  if (allows("string")) return text;
  Result<Value> read = json::parse(text);
  if (read && has_type_of(*read, types)) return read;
  if (const auto flag = read_boolean(text); flag && allows("boolean")) return Value(*flag);
  const auto span = parse_duration(text);
  if (span && (allows("integer") || allows("number")) && text.find_first_not_of("0123456789") != text.npos)
    return number_of_span(name, text, schema, *span);
  return text;
}

/// The content of a file that is sent as text.
Result<std::string> read_text_file(const std::string& path, const FileReader& read_file) {
  Result<std::string> content = read_file(path);
  if (!content) return content;
  if (const std::string why = encoding_error(*content); !why.empty())
    return fail(Errc::invalid_params, path + ": " + why);
  return std::string(without_byte_order_mark(*content));
}

/// JSON is UTF-8. The file with this name in another encoding cannot be named in it.
Error not_utf8(const std::string& name, const std::string& text) {
  const std::size_t at = valid_utf8_bytes(text);
  return Error(Errc::invalid_params,
               fmt::format("{}: byte {} is 0x{:02X}, which is not UTF-8, so the method was not called", name,
                           at + 1, static_cast<unsigned char>(text[at])))
      .with("hint", "set the terminal to UTF-8; if this is a file name in another encoding, rename the file");
}

/// -d '"{...}"' and -d "'{...}'": quotes that a shell has left around the document.
Result<Value> unwrapped(const std::string& source, Result<Value> document) {
  const std::string_view text = trimmed(source, " \t\r\n");
  if (document && document->is_string())
    if (Result<Value> inner = json::parse(document->as_string()); inner && inner->is_object()) return inner;
  if (!document && text.size() > 1 && text.front() == '\'' && text.back() == '\'')
    if (Result<Value> inner = json::parse(text.substr(1, text.size() - 2))) return inner;
  return document;
}

}  // namespace

Result<ParameterWord> split_parameter(const std::string& word) {
  const auto equals = word.find('=');
  if (equals == word.npos || equals == 0 || (equals == 1 && word[0] == ':'))
    return fail(Errc::invalid_params, "'" + word + "' is not a parameter",
                Value{{"hint", "write NAME=VALUE, NAME:=JSON or NAME=@FILE"}});
  const bool is_json = word[equals - 1] == ':';
  return ParameterWord{word.substr(0, is_json ? equals - 1 : equals), word.substr(equals + 1), is_json};
}

bool needs_schema(const std::vector<std::string>& words) {
  return std::ranges::any_of(words, [](const std::string& word) {
    const Result<ParameterWord> parts = split_parameter(word);
    return !parts || !parts->is_json;
  });
}

Result<Value> read_parameters(const std::vector<std::string>& words, const Value& schema,
                              const FileReader& read_file) {
  Value parameters = Value::object();
  for (const std::string& word : words) {
    Result<ParameterWord> parts = split_parameter(word);
    if (!parts) return fail(parts.error());
    if (parameters.find(parts->name) != nullptr)
      return fail(Errc::invalid_params, "parameter " + parts->name + " is given twice; give it only once");
    std::string text = parts->text;
    if (text.starts_with('@')) {
      Result<std::string> content = read_text_file(text.substr(1), read_file);
      if (!content) return fail(content.error());
      text = *std::move(content);
    }
    if (!is_utf8(text)) return fail(not_utf8(parts->name, text));
    if (parts->is_json) {
      Result<Value> value = parse(*parts, text);
      if (!value) return value;
      parameters.set(parts->name, *std::move(value));
    } else {
      Result<Value> value = value_by_schema(parts->name, text, schema["properties"][parts->name]);
      if (!value) return value;
      parameters.set(parts->name, *std::move(value));
    }
  }
  return parameters;
}

Result<Value> read_document(const std::string& text, const FileReader& read_file) {
  std::string source = text;
  if (text == "-" || text.starts_with('@')) {
    Result<std::string> content = read_text_file(text == "-" ? text : text.substr(1), read_file);
    if (!content) return fail(content.error());
    source = *std::move(content);
  }
  const Result<Value> document = unwrapped(source, json::parse(source, {.string = 16 * 1024 * 1024}));
  if (!document) return fail(Errc::invalid_params, "-d: " + document.error().message());
  if (document->is_object() || document->is_array()) return document;
  return fail(
      Errc::invalid_params,
      "-d: expected a JSON object of parameters, or an array in the order of the method's parameters");
}

}  // namespace p2p
