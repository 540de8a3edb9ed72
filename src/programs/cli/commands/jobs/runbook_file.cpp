#include "cli/commands/jobs/runbook_file.hpp"

#include <algorithm>
#include <tuple>

#include <fmt/format.h>

#include "base/json.hpp"
#include "base/text_encoding.hpp"
#include "base/toml.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/formats.hpp"

namespace p2p {
namespace {

/// Also escapes the dots, if there are more than read_toml accepts in a line.
std::string toml_line(const Value& value) {
  const std::string text = escape_json_controls(toml_text(value));
  const bool has_many_dots = std::cmp_greater(std::ranges::count(text, '.'), TomlLimits().dots);
  std::string line;
  for (const char c : text) line += c == '.' && has_many_dots ? "\\u002E" : std::string(1, c);
  return line;
}

/// Without escapes, if the text reads back unchanged.
std::string readable_toml(const Value& value) {
  const std::string text = string_or_empty(value);
  if (text.find_first_of("\n\\\"") == std::string::npos) return toml_line(value);
  std::string literal = text.contains('\n') ? "'''\n" + text + "'''" : '\'' + text + '\'';
  const Result<TomlNode> read = read_toml("text = " + escape_json_controls(literal));
  if (read && read->to_value()["text"] == value) return literal;
  if (!text.contains('\n')) return toml_line(value);
  std::string lines = R"(""")";
  for (const std::string_view line : split_text(text, '\n')) {
    const std::string quoted = toml_line(Value(line));
    lines += '\n' + quoted.substr(1, quoted.size() - 2);
  }
  return lines + (text.ends_with('\n') ? "\n" : "") + R"(""")";
}

bool needs_heading(const Value& value) { return value.is_object() || value[0].is_object(); }

std::string toml_members(const std::string& path, Object members) {
  std::ranges::sort(members, {}, [](const Member& member) {
    return std::tuple(needs_heading(member.second), member.first != "name", member.first);
  });
  std::string text;
  for (const auto& [key, value] : members) {
    const std::string inner = path + '.' + key;
    if (value.is_object())
      text += '[' + inner + "]\n" + toml_members(inner, value.as_object());
    else if (needs_heading(value))
      for (const Value& item : value.as_array())
        text += "[[" + inner + "]]\n" + toml_members(inner, item.as_object());
    else if (!value.is_null())
      text += key + " = " + readable_toml(value) + '\n';
  }
  return text;
}

/// An unquoted date would become null, which a node reads as an omitted member.
const TomlNode* unsupported_in(const TomlNode& node) {
  for (const TomlNode& member : node.members)
    if (const TomlNode* found = unsupported_in(member)) return found;
  return node.unsupported.empty() ? nullptr : &node;
}

}  // namespace

std::string runbook_file_text(const Array& definitions) {
  std::string text = "# Runbooks for `p2p_admin runbook apply`.\n";
  for (const Value& definition : definitions) {
    const std::string name = cell_text(definition["name"]);
    Object members = definition.as_object();
    std::erase_if(members, [](const Member& member) {
      return member.first == "name" || member.second == Value("") || member.second == Value::array();
    });
    text += "\n[" + name + "]\n" + toml_members(name, std::move(members));
  }
  return text;
}

Result<Value> read_runbook_file(std::string_view text) {
  text = without_byte_order_mark(text);
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  if (first == std::string_view::npos) return fail(Errc::parse_error, "the file is empty");
  if (text[first] == '{') {
    Result<Value> document = json::parse(text);
    if (!document) return document;
    if (document->size() == 1 && (*document)["runbooks"].is_array()) return (*document)["runbooks"];
    return fail(Errc::parse_error, R"(expected only {"runbooks": [...]})");
  }
  const Result<TomlNode> file = read_toml(text, {.bytes = max_runbook_file_bytes});
  if (!file) return fail(file.error());
  const auto refuse = [](const TomlNode& at, const std::string& why) {
    return fail(Errc::parse_error,
                fmt::format("{}:{}: {}: {}", at.key_position.line, at.key_position.column, at.key, why));
  };
  if (const TomlNode* found = unsupported_in(*file))
    return refuse(*found, std::string(found->unsupported) + " needs quotes");
  Value definitions = Value::array();
  for (const TomlNode& table : file->members) {
    if (!table.is_table || table.find("name") != nullptr)
      return refuse(table, "expected a table whose heading alone names the runbook, such as [vacuum]");
    definitions.push_back(table.to_value().set("name", table.key));
  }
  return definitions;
}

}  // namespace p2p
