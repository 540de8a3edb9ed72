#include "config/shown_values.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "base/text/toml.hpp"
#include "base/text/trimmed.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_shown_setting = 16'384;  // longer ones are refused later

/// As TOML, with the comment of --origin, or as JSON. Null if it is neither.
Value parse_shown_setting(const std::string& text) {
  const Result<TomlNode> line = read_toml("value = " + text);
  if (line && line->members.size() == 1) return line->members.front().to_value();
  return json::parse(text).value_or(Value());
}

bool has_kind_of_setting(const ConfigKey& key, const Value& value) {
  switch (key.kind) {
    case ConfigKind::boolean: return value.kind() == Value::Kind::boolean;
    case ConfigKind::integer: return value.kind() == Value::Kind::integer;
    case ConfigKind::list:
      return value.is_array() && std::ranges::all_of(value.as_array(), &Value::is_string);
    case ConfigKind::table:
      return value.is_object() && std::ranges::all_of(value.as_object(), &Value::is_string, &Member::second);
    case ConfigKind::duration:
    case ConfigKind::size:
    case ConfigKind::text: return value.is_string();
  }
  return false;
}

/// With quotes around each item of a list and each value of a table.
std::string quoted_setting_items(const Value& value) {
  std::string text;
  const auto add = [&text](const std::string& prefix, const std::string& item) {
    const char quote = item.contains('"') ? '\'' : '"';
    text += (text.empty() ? "" : ",") + prefix + quote + item + quote;
  };
  if (value.is_array())
    for (const Value& item : value.as_array()) add("", item.as_string());
  if (value.is_object())
    for (const auto& [name, item] : value.as_object()) add(name + '=', item.as_string());
  return text;
}

/// The first spelling that nodes read as `value`.
Result<Value> spelling_of_setting(const ConfigKey& key, const Value& value, const std::string& given) {
  for (const std::string& text : {given, plain_text(value), quoted_setting_items(value)})
    if (const Result<Value> read = value_of_text(key, text); read && *read == value) return Value(text);
  return fail(
      Errc::invalid_params,
      std::string(key.name) +
          " has an item that `config set` cannot store: an empty one, or one with both kinds of quotes; "
          "put it into the configuration file");
}

bool is_valid_setting(const ConfigKey& key, std::string_view text) {
  Config scratch;
  const Result<Value> value = value_of_text(key, text);
  return value && key.read(key, scratch, *value);
}

/// The description of the default in parentheses.
bool is_shown_as_unset(const ConfigKey& key, std::string_view text) {
  if (!key.get(Config()).is_null()) return false;
  const std::string shown = '(' + std::string(key.default_text) + ')';
  return text.starts_with(shown) && (text == shown || trimmed(text.substr(shown.size())).starts_with('#'));
}

}  // namespace

Result<Value> stored_setting_of(const ConfigKey& key, const std::string& text) {
  if (text.size() > max_shown_setting) return Value(text);
  if (key.secret && text.starts_with("(set, "))
    return fail(Errc::invalid_params,
                std::string(key.name) + ": `config show` masks the secret; give the path of its file");
  Result<Value> stored = Value(is_shown_as_unset(key, text) ? std::string() : text);
  if (const Value shown = parse_shown_setting(text); has_kind_of_setting(key, shown))
    stored = spelling_of_setting(key, shown, text);
  // Some settings cannot be given the value that they have by default, such as an empty list.
  const Value by_default = key.get(Config());
  const bool has_no_default = by_default.is_null() || plain_text(by_default).empty();
  if (has_no_default && stored && stored->as_string().empty() && !is_valid_setting(key, "")) return Value();
  return stored;
}

Result<Value> stored_settings_of(Value changes) {
  if (!changes.is_object()) return changes;
  for (auto& [name, given] : changes.make_object()) {
    const ConfigKey* const key = find_config_key(name);
    if (key == nullptr || !given.is_string()) continue;
    Result<Value> stored = stored_setting_of(*key, given.as_string());
    if (!stored) return stored;
    given = *std::move(stored);
  }
  return changes;
}

bool is_secret_setting(const ConfigKey& key, std::string_view text) {
  constexpr std::string_view mark = "://";
  for (std::size_t at = text.find(mark); at != text.npos; at = text.find(mark)) {
    text.remove_prefix(at + mark.size());
    if (text.substr(0, text.find_first_of("/ ")).contains('@')) return true;
  }
  return key.secret;
}

}  // namespace p2p
