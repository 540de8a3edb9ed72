#include "settings/own_preview.hpp"

#include "model/value_text.hpp"

namespace p2p {
namespace {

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

}  // namespace p2p
