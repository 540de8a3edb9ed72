#include "jobs/settings_preview.hpp"

#include "model/differences.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr FanOutRules settings_preview_rules{.batch = Peers::request_rules.batch,
                                             .total_timeout = std::chrono::seconds(8)};

Value previewed_setting(const ConfigKey& key, const Config& config) {
  const std::string origin =
      is_managed(config, key.name) ? "config set" : std::string(origin_of(config, key));
  return Value{{"value", key.get(config)}, {"origin", origin}};
}

std::string setting_remark(const ConfigKey& key, bool is_set, const Config& before, const Config& after) {
  if (is_set && !is_managed(after, key.name))
    return "would be saved, but overridden by " + std::string(origin_of(after, key));
  return key.reload || key.is_equal(before, after) ? "" : "needs a restart";
}

/// Why a machine has no preview; empty if it has one.
std::string missing_settings_preview(const FanOutRow& row) {
  if (row.error && row.error->code() == Errc::not_found)
    return "the old values are unknown (an earlier release)";
  if (row.error) return "the old values are unknown (" + row.error->message() + ')';
  if (row.result["settings"].is_array()) return {};
  return "the change would be refused (" + plain_text(row.result["error"]) + ')';
}

SettingsPreview merged_settings_previews(const std::vector<FanOutRow>& rows) {
  std::map<std::string, std::pair<Value, std::vector<std::string>>> settings;  // by their text
  std::map<std::string, std::vector<std::string>> findings;
  for (const FanOutRow& row : rows) {
    if (const std::string why = missing_settings_preview(row); !why.empty()) {
      findings[why].push_back(row.node);
      continue;
    }
    for (const Value& setting : row.result["settings"].as_array()) {
      auto& [shown, nodes] = settings[json::dump(setting)];
      shown = setting;
      nodes.push_back(row.node);
      if (const std::string remark = plain_text(setting["remark"]); !remark.empty())
        findings[plain_text(setting["key"]) + ' ' + remark].push_back(row.node);
    }
  }
  Differences differences;
  for (const auto& [text, group] : settings) {
    const auto& [setting, nodes] = group;
    const std::string object =
        "setting " + plain_text(setting["key"]) + " on " + names_text(nodes, all_names);
    for (const char* member : {"value", "origin"})
      differences.add(object, member, setting["old"][member], setting["new"][member]);
  }
  Value report = Value::object();
  differences.report_in(report);
  SettingsPreview preview{.changes = report["changes"]};
  for (const auto& [finding, nodes] : findings)
    preview.warnings.push_back(finding + " on " + names_text(nodes));
  return preview;
}

}  // namespace

Value preview_own_settings(const ManagedStore& store, const Value& changes) {
  const Result<ManagedSettings> saved = store.load();
  const Result<Config> after = saved ? store.check(saved->values_with(changes)) : fail(saved.error());
  if (!after) return Value::object().set("error", after.error().message());
  const Result<Config> before = store.check(saved->values);  // the change may be meant to repair it
  Value settings = Value::array();
  for (const auto& [name, given] : changes.as_object()) {
    const ConfigKey& key = *find_config_key(name);
    settings.push_back(
        Value{{"key", name},
              {"old", before ? previewed_setting(key, *before) : Value{{"origin", "invalid settings"}}},
              {"new", previewed_setting(key, *after)},
              {"remark", setting_remark(key, !given.is_null(), before ? *before : *after, *after)}});
  }
  return Value::object().set("settings", std::move(settings));
}

Differences own_setting_differences(const ManagedStore& store, const Value& changes) {
  const Value preview = preview_own_settings(store, changes);
  Differences differences;
  if (!preview["settings"].is_array()) return differences;
  const auto is_set = [](const Value& value) { return !value.is_null() && value != Value(""); };
  for (const Value& setting : preview["settings"].as_array()) {
    const std::string name = plain_text(setting["key"]), object = "setting " + name;
    const Value &before = setting["old"], &after = setting["new"];
    if (find_config_key(name)->secret)
      differences.add_secret(object, "value", is_set(before["value"]), is_set(after["value"]));
    else
      differences.add(object, "value", before["value"], after["value"]);
    differences.add(object, "origin", before["origin"], after["origin"]);
  }
  return differences;
}

void preview_settings(Executor& loop, Peers& peers, std::vector<std::string> nodes, const Value& changes,
                      std::function<void(SettingsPreview)> done) {
  fan_out(
      loop, std::move(nodes), settings_preview_rules,
      [&peers, body = Value::object().set("config", changes)](std::size_t, const std::string& id,
                                                              NodeDone reply) {
        if (id != peers.self())
          return peers.request(preview_settings_route, {.node = id, .body = body}, std::move(reply));
        Caller self;
        self.subject = id;
        for (const Peers::Handled& own : peers.handlers())
          if (own.route.pattern == preview_settings_route.pattern)
            return own.handler({self, body}, std::move(reply));
        reply(fail(Errc::unavailable, "the node is starting"));
      },
      [done = std::move(done)](const std::vector<FanOutRow>& rows) { done(merged_settings_previews(rows)); });
}

}  // namespace p2p
