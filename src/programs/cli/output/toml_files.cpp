#include "cli/output/toml_files.hpp"

#include <algorithm>
#include <tuple>

#include "base/json/json.hpp"
#include "base/text/text_encoding.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/formats.hpp"

namespace p2p {
namespace {

bool needs_heading(const Value& value) { return value.is_object() || value[0].is_object(); }

}  // namespace

std::string toml_key(std::string_view key) {
  const auto is_bare = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-';
  };
  return !key.empty() && std::ranges::all_of(key, is_bare) ? std::string(key) : toml_line(Value(key));
}

std::string toml_line(const Value& value) {
  const std::string text = escape_json_controls(toml_text(value));
  const bool has_many_dots = std::cmp_greater(std::ranges::count(text, '.'), TomlLimits().dots);
  std::string line;
  for (const char c : text) line += c == '.' && has_many_dots ? "\\u002E" : std::string(1, c);
  return line;
}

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

std::string toml_members(const std::string& path, Object members) {
  std::ranges::sort(members, {}, [](const Member& member) {
    return std::tuple(needs_heading(member.second), member.first != "name", member.first);
  });
  std::string text;
  for (const auto& [key, value] : members) {
    const std::string inner = path + '.' + toml_key(key);
    if (value.is_object())
      text += '[' + inner + "]\n" + toml_members(inner, value.as_object());
    else if (needs_heading(value))
      for (const Value& item : value.as_array())
        text += "[[" + inner + "]]\n" + toml_members(inner, item.as_object());
    else if (!value.is_null())
      text += toml_key(key) + " = " + readable_toml(value) + '\n';
  }
  return text;
}

const TomlNode* unsupported_in(const TomlNode& node) {
  for (const TomlNode& member : node.members)
    if (const TomlNode* found = unsupported_in(member)) return found;
  return node.unsupported.empty() ? nullptr : &node;
}

}  // namespace p2p
