#include "hosting/impl/toml_reader.hpp"

#include <algorithm>
#include <cmath>
#include <tuple>

#include <p2p/detail/nearest.hpp>

#include "base/json/json.hpp"
#include "base/time/units.hpp"

namespace p2p {
namespace {

/// The value for an error message, shortened: `"30 s"`, `7`, `a table`.
std::string value_text(const TomlNode& node) {
  constexpr std::size_t enough = 64;
  if (node.is_table) return "a table";
  if (!node.unsupported.empty()) return std::string(node.unsupported);
  if (node.value.is_array()) return "an array";
  std::string text = json::dump(node.value);
  if (text.size() > enough) text = text.substr(0, enough) + "...";
  return text;
}

/// The depth of nested values below this one; stops counting at `most` + 1.
int depth_of(const Value& value, int most) {
  int deepest = 0;
  if (most < 0) return 1;
  if (value.is_array())
    for (const Value& item : value.as_array()) deepest = std::max(deepest, 1 + depth_of(item, most - 1));
  if (value.is_object())
    for (const Member& member : value.as_object())
      deepest = std::max(deepest, 1 + depth_of(member.second, most - 1));
  return deepest;
}

}  // namespace

bool TomlReader::flag(const TomlNode& node, const std::string& path) {
  if (!node.is_table && node.value.kind() == Value::Kind::boolean) return node.value.as_bool();
  expected(node, path, "true or false");
  return false;
}

std::int64_t TomlReader::integer(const TomlNode& node, const std::string& path, std::int64_t least,
                                 std::int64_t most) {
  if (node.value.kind() == Value::Kind::integer)
    if (const std::int64_t number = node.value.as_int(); number >= least && number <= most) return number;
  expected(node, path, "a whole number from " + std::to_string(least) + " to " + std::to_string(most));
  return least;
}

std::string TomlReader::text(const TomlNode& node, const std::string& path) {
  if (node.value.is_string() && node.value.as_string().size() <= max_length) return node.value.as_string();
  expected(node, path, "a string of at most " + std::to_string(max_length) + " bytes");
  return {};
}

std::string TomlReader::word(const TomlNode& node, const std::string& path) {
  return check_word(node, node.value, path) ? node.value.as_string() : std::string();
}

std::vector<std::string> TomlReader::words(const TomlNode& node, const std::string& path) {
  std::vector<std::string> list;
  if (!node.value.is_array()) {
    expected(node, path, "a list of strings");
  } else if (node.value.size() > max_items) {
    add_error(node.value_position, path + ": at most " + std::to_string(max_items) + " items");
  } else {
    for (const Value& item : node.value.as_array())
      if (item == Value(""))
        add_error(node.value_position,
                  path + ": item " + std::to_string(list.size() + 1) + " is empty; remove it" +
                      (path == "command" ? ", or use [program], whose `run` allows empty arguments" : ""));
      else if (check_word(node, item, path))
        list.push_back(item.as_string());
  }
  return list;
}

bool TomlReader::check_word(const TomlNode& node, const Value& value, const std::string& path) {
  const bool fits = value.is_string() && !value.as_string().empty() && value.as_string().size() <= max_length;
  if (!fits) expected(node, path, "a string of 1 to " + std::to_string(max_length) + " bytes");
  const auto control = [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; };
  if (!fits || std::ranges::none_of(value.as_string(), control)) return fits;
  add_error(node.value_position, path + ": control characters are not allowed");
  return false;
}

std::size_t TomlReader::choice(const TomlNode& node, const std::string& path,
                               std::span<const std::string_view> words) {
  const std::string value = node.value.is_string() ? node.value.as_string() : std::string();
  std::string list;
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (value == words[i]) return i;
    list += (i == 0 ? "\"" : ", \"") + std::string(words[i]) + '"';
  }
  const std::string close = nearest(value, words);
  expected(node, path, "one of " + list, close.empty() ? "" : "; did you mean \"" + close + "\"?");
  return 0;
}

std::chrono::nanoseconds TomlReader::time(const TomlNode& node, const std::string& path,
                                          std::chrono::nanoseconds least, std::chrono::nanoseconds most) {
  constexpr double year = 366.0 * 24 * 3600;
  std::optional<std::chrono::nanoseconds> value;
  if (node.value.is_string() && !node.value.as_string().empty())
    value = parse_duration(node.value.as_string());
  if (node.value.kind() == Value::Kind::integer || node.value.kind() == Value::Kind::real)
    if (const double seconds = node.value.as_double(); seconds >= 0 && seconds <= year)
      value = std::chrono::nanoseconds(std::llround(seconds * 1e9));
  if (value && *value >= least && *value <= most) return *value;
  expected(node, path,
           "a time from " + duration_text(least) + " to " + duration_text(most) +
               " (\"250ms\", \"30s\", or a number of seconds)");
  return least;
}

Value TomlReader::document(const TomlNode& node, const std::string& path) {
  if (!node.is_table)
    expected(node, path, "a table");
  else
    check_free(node, path, 0);
  return reason_ ? Value::object() : node.to_value();
}

void TomlReader::check_free(const TomlNode& node, const std::string& path, int level) {
  if (!node.unsupported.empty())
    add_error(node.value_position,
              path + " is " + std::string(node.unsupported) + "; write it as a string, in quotes");
  if (level > max_levels || level + depth_of(node.value, max_levels) > max_levels)
    return add_error(node.value_position,
                     path.substr(0, 64) + ": nested more than " + std::to_string(max_levels) + " deep");
  for (const TomlNode& member : node.members) check_free(member, path + '.' + member.key, level + 1);
}

void TomlReader::add_error(TomlPosition place, std::string message) {
  const int line = static_cast<int>(place.line), column = static_cast<int>(place.column);
  if (reason_ && std::tie(reason_->line, reason_->column) <= std::tie(line, column)) return;
  reason_ = FailureReason{"settings", std::move(message), file_, line, column, {}};
}

void TomlReader::expected(const TomlNode& node, const std::string& path, const std::string& what,
                          const std::string& more) {
  add_error(node.value_position, path + ": expected " + what + ", got " + value_text(node) + more);
}

void TomlReader::unknown(const TomlNode& node, const std::string& path,
                         const std::vector<std::string_view>& known) {
  const std::string before = path.empty() ? path : path + '.';
  const std::string close = nearest(node.key, known);
  std::string names;
  for (const std::string_view name : known) names += (names.empty() ? "" : ", ") + std::string(name);
  add_error(node.key_position,
            "unknown key " + before + node.key.substr(0, 64) +
                (close.empty() ? "; known: " + names : "; did you mean " + before + close + '?'));
}

}  // namespace p2p
