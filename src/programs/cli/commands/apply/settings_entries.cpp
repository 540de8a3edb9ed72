#include "cli/commands/apply/settings_entries.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/commands/apply/file_errors.hpp"
#include "cli/commands/apply/file_schemas.hpp"
#include "cli/output/cells.hpp"
#include "config/managed_settings.hpp"
#include "config/shown_values.hpp"
#include "fleet/broadcast_options.hpp"
#include "model/batch.hpp"
#include "model/documents/fields.hpp"

namespace p2p {
namespace {

struct SettingsMembers {
  Value select{}, config{};
  std::optional<Batch> batch{}, max_failures{};
  std::optional<std::chrono::milliseconds> batch_wait{}, timeout{};
  static const DocumentType document;
};

constexpr std::array settings_member_fields{
    field<&SettingsMembers::select>("select"),
    field<&SettingsMembers::config>("config").required(),
    field<&SettingsMembers::batch>("batch", "Change this many machines at a time; implies max_failures = 0"),
    field<&SettingsMembers::max_failures>("max_failures", "Skip the other machines when more have failed"),
    field<&SettingsMembers::batch_wait>("batch_wait_ms", "The pause between batches")
        .range(std::chrono::seconds(0), std::chrono::hours(1)),
    field<&SettingsMembers::timeout>("timeout_ms", "The time limit for each machine")
        .range(std::chrono::seconds(0), std::chrono::days(366))};

constinit const DocumentType SettingsMembers::document =
    document_type<SettingsMembers>(settings_member_fields);

Value pace_of_settings(const SettingsMembers& members) {
  Value pace = Value::object();
  if (members.batch) pace.set("batch", members.batch->to_value());
  if (members.batch || members.max_failures)
    pace.set("max_failures", members.max_failures.value_or(Batch()).to_value());
  if (members.batch_wait) pace.set("batch_wait_ms", members.batch_wait->count());
  if (members.timeout) pace.set("timeout_ms", members.timeout->count());
  return pace;
}

/// Fails for what identifies a node.
Result<void> check_is_settable(const ConfigKey& key) {
  return check_setting_changes(Value::object().set(key.name, Value()));
}

/// Makes the checks of `config set`. Null for { secret = true }.
Result<Value> wanted_setting(const ConfigKey& key, const Value& given) {
  if (auto settable = check_is_settable(key); !settable) return fail(settable.error());
  if (given == Value::object().set("secret", true)) return Value();
  if (is_secret_setting(key, toml_text(given)))
    return fail(
        Errc::invalid_params,
        fmt::format("{0} can hold a secret, so its value does not belong in the file; write \"{0}\" = "
                    "{{ secret = true }}, and give the value with `config set`",
                    key.name));
  Result<Value> value = normal_setting(key, given);
  if (!value) return fail(Errc::invalid_params, fmt::format("{} {}", key.name, value.error().message()));
  const Result<Value> stored = stored_setting_of(key, toml_text(*value));
  if (!stored) return stored;
  if (auto valid = check_setting_changes(Value::object().set(key.name, *stored)); !valid)
    return fail(valid.error());
  return value;
}

/// `prefix`: "log." inside the table `log`.
Result<void> read_setting_table(const TomlNode& table, const std::string& prefix, SettingsEntry& entry) {
  for (const TomlNode& member : table.members) {
    const std::string name = prefix + member.key;
    if (member.is_table && is_config_section(name)) {
      if (auto read = read_setting_table(member, name + '.', entry); !read) return read;
      continue;
    }
    const ConfigKey* const key = find_config_key(name);
    if (key == nullptr) return invalid_at(member, "settings: " + unknown_config_key(name));
    if (std::ranges::count(entry.settings, key, &SettingsEntry::Setting::key) > 0)
      return invalid_at(member, "settings: " + name + " is given twice; remove one");
    Result<Value> value = wanted_setting(*key, member.to_value());
    if (!value) return invalid_at(member, "settings: " + value.error().message());
    entry.settings.push_back({key, *std::move(value), &member});
  }
  return {};
}

Result<SettingsEntry> read_settings_entry(const TomlNode& node) {
  const Result<SettingsMembers> members = read_entry<SettingsMembers>(node, "settings");
  if (!members) return fail(members.error());
  Result<NodeSelector> select = read_targets(members->select);
  if (!select) return invalid_at(*node.find("select"), "settings", select.error());
  if (auto valid = check_no_empty_selector(node.find("select"), "settings"); !valid)
    return fail(valid.error());
  if (!select->services.empty() || !select->status.empty())
    return invalid_at(*node.find("select"),
                      "settings: select: a machine would lose its settings whenever its service or status "
                      "changes; select by nodes, labels, role or tags");
  SettingsEntry entry{.select = *std::move(select), .pace = pace_of_settings(*members), .node = &node};
  const TomlNode& config = *node.find("config");
  if (auto read = read_setting_table(config, "", entry); !read) return fail(read.error());
  if (entry.settings.empty())
    return invalid_at(
        config, R"(settings: config: expected a table with a setting, such as { "log.level" = "debug" })");
  return entry;
}

Value closed_settings_table(Value properties) {
  return {{"type", "object"}, {"properties", std::move(properties)}, {"additionalProperties", false}};
}

/// "[wW][aA]..." for words in any letter case, as the settings accept them.
std::string setting_words_pattern(std::string_view words) {
  std::string pattern;
  for (const char c : words)
    pattern += c == '|' ? "|" : fmt::format("[{}{}]", c, static_cast<char>(c - 'a' + 'A'));
  return "^(" + pattern + ")$";
}

Value setting_value_schema(const ConfigKey& key) {
  Value text{{"type", "string"}};
  const Value amount{{"type", Value::array({"string", "integer"})}};
  switch (key.kind) {
    case ConfigKind::boolean: return {{"type", "boolean"}};
    case ConfigKind::integer: return {{"type", "integer"}, {"minimum", key.min}, {"maximum", key.max}};
    case ConfigKind::duration: return Value(amount).set("pattern", duration_text_pattern);
    case ConfigKind::size: return Value(amount).set("pattern", "^[0-9]+(GiB|MiB|KiB|B)?$");
    case ConfigKind::list:
      return {{"type", "array"}, {"items", text}, {"minItems", key.min}, {"maxItems", key.max}};
    case ConfigKind::table: return {{"type", "object"}, {"additionalProperties", text}};
    case ConfigKind::text: break;
  }
  if (!key.expected.contains('|')) return text;
  const std::vector<std::string_view> words = split_text(key.expected, '|');
  const std::string accepted = std::string(key.expected) + (key.name == "log.level" ? "|warning" : "");
  return {{"anyOf", Value::array({Value{{"enum", Array(words.begin(), words.end())}},
                                  Value(text).set("pattern", setting_words_pattern(accepted))})}};
}

Value setting_schema(const ConfigKey& key) {
  Value secret = closed_settings_table(Value{{"secret", Value{{"enum", Value::array({true})}}}});
  secret.set("required", Value::array({"secret"}));
  Value schema = key.secret ? secret : setting_value_schema(key);
  const bool may_hold_url = key.kind == ConfigKind::list || key.kind == ConfigKind::table ||
                            (key.kind == ConfigKind::text && !key.expected.contains('|'));
  if (!key.secret && may_hold_url) schema = Value{{"anyOf", Value::array({schema, secret})}};
  return schema.set("description",
                    fmt::format("{} ({}){}", key.effect, key.secret ? "a secret" : expected_text(key),
                                key.reload ? "" : "; a change needs a restart"));
}

}  // namespace

Result<Value> normal_setting(const ConfigKey& key, const Value& value) {
  Config scratch;
  if (auto read = key.read(key, scratch, value); !read) return fail(read.error());
  Value normal = key.get(scratch);
  return normal.is_null() ? Value("") : normal;
}

Result<std::vector<SettingsEntry>> read_settings_entries(const TomlNode& section) {
  if (auto listed = check_table_list(section, "settings"); !listed) return fail(listed.error());
  std::vector<SettingsEntry> entries;
  for (const TomlNode& node : section.items) {
    Result<SettingsEntry> entry = read_settings_entry(node);
    if (!entry) return fail(entry.error());
    entries.push_back(*std::move(entry));
  }
  return entries;
}

Value settings_entries_schema(Value& named) {
  Value keys = Value::object();
  std::map<std::string_view, Value> sections;
  for (const ConfigKey& key : config_keys()) {
    if (!check_is_settable(key)) continue;
    keys.set(key.name, setting_schema(key));
    sections[key.section()].set(key.leaf(), setting_schema(key));
  }
  for (const auto& [name, leaves] : sections) keys.set(name, closed_settings_table(leaves));
  Value selectors = named["Selector"]["properties"];
  std::erase_if(selectors.make_object(), [](const Member& each) {
    return each.first == "where" || each.first == "service" || each.first == "status";
  });

  Value entry = document_schema(SettingsMembers::document, DocumentForm::request, named);
  Value members = entry["properties"];
  members.set("select", closed_settings_table(std::move(selectors))
                            .set("description", "The machines, by their future labels; without it, all"));
  members.set("config", closed_settings_table(std::move(keys))
                            .set("minProperties", 1)
                            .set("description", "Settings, as `config show` prints them"));
  return {{"type", "array"},
          {"description", "The values of `config set`"},
          {"items", entry.set("properties", std::move(members))}};
}

}  // namespace p2p
