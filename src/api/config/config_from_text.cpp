// Converts the texts of variables and flags to the values that a configuration file would give.
#include <algorithm>
#include <charconv>

#include "base/text/lower_case.hpp"
#include "base/text/text_encoding.hpp"
#include "base/text/trimmed.hpp"
#include "base/text/utf8.hpp"
#include "config/config_keys.hpp"
#include "config/written_path.hpp"

namespace p2p {
namespace {

constexpr std::string_view blanks = " \t", separators = ", \t\r\n";
constexpr std::string_view item_separators = ",; \t\r\n";  // no list has items with one of them
constexpr std::string_view member_separators = ",\r\n";

Error unexpected_text(const ConfigKey& key) {
  return Error(Errc::invalid_params, "must be " + expected_text(key));
}

/// Where the quotes end that begin at `at`, if they are around a whole item or value; else `at`.
std::size_t end_of_quotes(std::string_view text, std::size_t at) {
  const bool begins = at == 0 || text[at - 1] == '=' || item_separators.contains(text[at - 1]);
  if (!begins || (text[at] != '"' && text[at] != '\'')) return at;
  const std::size_t end = text.find(text[at], at + 1);
  const bool ends = end != text.npos && (end + 1 == text.size() || item_separators.contains(text[end + 1]));
  return ends ? end : at;
}

/// The first part of `text`, up to one of the characters `at` outside quotes.
std::string_view first_part(std::string_view text, std::string_view at) {
  std::size_t end = 0;
  while (end < text.size() && !at.contains(text[end])) end = end_of_quotes(text, end) + 1;
  return text.substr(0, end);
}

/// The parts without quotes around them, which people copy from files and Docker keeps: "a","b c"
std::vector<std::string_view> split_text(std::string_view text, std::string_view at) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    const std::string_view part = first_part(text, at);
    if (const auto item = unquoted(trimmed(part)); !item.empty()) parts.push_back(item);
    text.remove_prefix(std::min(text.size(), part.size() + 1));
  }
  return parts;
}

/// Whether it is KEY=VALUE with a key that a tag can have.
bool is_member(std::string_view part) {
  constexpr std::string_view plain = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-.";
  const auto equals = part.find('=');
  return equals != part.npos && equals > 0 && part.substr(0, equals).find_first_not_of(plain) == part.npos;
}

/// "zone=a disk=ssd" are two members, while "place=row 3" is one, whose value has a blank.
std::vector<std::string_view> split_members(std::string_view text, std::string_view at) {
  std::vector<std::string_view> parts = split_text(text, at);
  if (!parts.empty() && std::ranges::all_of(parts, is_member)) return parts;
  return {trimmed(text)};
}

Result<Value> members_of(std::span<const std::string_view> parts) {
  Value members = Value::object();
  for (const std::string_view part : parts) {
    const auto equals = part.find('=');
    if (equals == part.npos) return fail(Errc::invalid_params, "must be KEY=VALUE");
    members.set(part.substr(0, equals), unquoted(part.substr(equals + 1)));
  }
  return members;
}

Result<Value> boolean_of(const ConfigKey& key, std::string_view written) {
  const std::string text = lower_case(written);  // "True" and "FALSE" come from other programs
  for (const std::string_view yes : {"true", "yes", "on", "1"})
    if (text == yes) return true;
  for (const std::string_view no : {"false", "no", "off", "0"})
    if (text == no) return false;
  return fail(unexpected_text(key));
}

Result<Value> integer_of(const ConfigKey& key, std::string_view text) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return fail(unexpected_text(key));
  return number;
}

/// `["a", "b"]`, the list of a configuration file, is `"a", "b"`; [::1] is an address.
std::string_view without_brackets(std::string_view text) {
  text = trimmed(text);
  if (!text.starts_with('[') || !text.ends_with(']')) return text;
  const std::string_view inner = trimmed(text.substr(1, text.size() - 2));
  return inner.starts_with('"') || inner.starts_with('\'') ? inner : text;
}

Value items_of(std::string_view text) {
  text = without_brackets(text);
  Value items = Value::array();
  for (const std::string_view part : split_text(text, item_separators)) items.push_back(part);
  return items;
}

}  // namespace

Result<Value> value_of_text(const ConfigKey& key, std::string_view text) {
  // Configuration files are UTF-8. Other sources must be as well, or `config init` could not write the value.
  if (!is_utf8(text)) return fail(Errc::invalid_params, "must be UTF-8 text");
  switch (key.kind) {
    case ConfigKind::boolean: return boolean_of(key, text);
    case ConfigKind::integer: return integer_of(key, text);
    case ConfigKind::list: return items_of(text);
    case ConfigKind::table: {
      std::vector<std::string_view> members;
      for (const std::string_view part : split_text(text, member_separators))
        for (const std::string_view member : split_members(part, blanks)) members.push_back(member);
      return members_of(members);
    }
    case ConfigKind::duration:
    case ConfigKind::size:
    case ConfigKind::text: return Value(text);
  }
  return Value();
}

Result<Value> value_of_texts(const ConfigKey& key, std::span<const std::string> texts) {
  if (key.kind == ConfigKind::list) {
    Value items = Value::array();
    for (const std::string& text : texts)
      for (const Value& item : items_of(text).as_array()) items.push_back(item);
    return items;
  }
  if (key.kind != ConfigKind::table) return value_of_text(key, texts.back());
  std::vector<std::string_view> members;
  for (const std::string& text : texts)
    for (const std::string_view member : split_members(text, separators)) members.push_back(member);
  return members_of(members);
}

}  // namespace p2p
