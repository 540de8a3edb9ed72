#include "config/config_text.hpp"

#include <algorithm>
#include <map>

#include "base/text/toml.hpp"

namespace p2p {
namespace {

/// The default value. state_dir depends on the environment, so its default is described in words.
Value default_of(const ConfigKey& key) { return key.default_text.empty() ? key.get(Config{}) : Value(); }

bool is_masked(const ConfigKey& key, const Config& config) {
  return key.name == "auth.secret_file" && config.jwt_secret.has_value();
}

/// "flag --port" -> "flag"; "/etc/x.toml:3" -> the file.
std::string kind_of(std::string_view origin) {
  if (origin.starts_with("flag ") || origin.starts_with("env ")) return std::string(origin);
  const auto colon = origin.rfind(':');
  return "file " + std::string(origin.substr(0, colon));
}

std::string sentence(std::string_view text) {
  std::string out(text);
  if (!out.empty() && out.front() >= 'a' && out.front() <= 'z')
    out.front() = static_cast<char>(out.front() - 'a' + 'A');
  return out + '.';
}

}  // namespace

std::string config_value_text(const ConfigKey& key, const Config& config) {
  const Value value = key.get(config);
  if (value.is_null()) return '(' + std::string(key.default_text) + ')';
  return is_masked(key, config) ? value.as_string() : toml_text(value);
}

std::string config_default_text(const ConfigKey& key) {
  const Value value = default_of(key);
  return value.is_null() ? '(' + std::string(key.default_text) + ')' : toml_text(value);
}

Value config_key_document(const ConfigKey& key, const Config& config) {
  Value default_value = default_of(key);
  if (default_value.is_null()) default_value = key.default_text;
  Value all{{"key", key.name},
            {"value", key.get(config)},
            {"origin", origin_of(config, key)},
            {"default", std::move(default_value)},
            {"reload", key.reload}};
  if (const auto waits = config.pending_restart.find(key.name); waits != config.pending_restart.end())
    all.set("after_restart", waits->second);
  return all;
}

Value config_document(const Config& config) {
  Value all = Value::array();
  for (const ConfigKey& key : config_keys()) all.push_back(config_key_document(key, config));
  return Value{{"keys", std::move(all)}, {"total", config_keys().size()}};
}

std::string config_origin_text(const Config& config) {
  std::vector<std::string> sources;  // flags, then the environment, then files; each once
  std::map<std::string, int> files;
  for (const std::string_view kind : {"flag ", "env ", "file "})
    for (const auto& [key, origin] : config.origins) {
      const std::string source = kind_of(origin);
      if (!source.starts_with(kind)) continue;
      if (kind == "file ") ++files[source];
      if (std::ranges::find(sources, source) == sources.end()) sources.push_back(source);
    }
  std::string text;
  for (const std::string& source : sources) {
    text += source;
    if (const auto file = files.find(source); file != files.end())
      text += " (" + std::to_string(file->second) + (file->second == 1 ? " key)" : " keys)");
    text += ", ";
  }
  return text + (sources.empty() ? "all defaults" : "rest defaults");
}

std::string config_template() {
  std::string text =
      "# Settings of a p2p_admin node. Uncomment a line to set it; each line shows the "
      "default.\n"
      "# Flags override environment variables, which override this file.\n"
      "# Durations: 500ms, 30s, 5m, 1h. Sizes: 64KiB, 16MiB.\n"
      "# 'p2p_admin config check' checks this file, and 'config show --origin' shows the resulting values.\n"
      "# [live]: a running node applies the change when it gets SIGHUP.\n";
  std::string_view section;
  for (const ConfigKey& key : config_keys()) {
    if (key.section() != section) {
      section = key.section();
      text += "\n[" + std::string(section) + "]\n";
    }
    text += "# " + sentence(expected_text(key)) + (key.reload ? " [live]\n# " : "\n# ") +
            sentence(key.effect) + '\n';
    const Value default_value = default_of(key);
    if (default_value.is_null())
      text += "# default: " + std::string(key.default_text) + "\n#" + std::string(key.leaf()) + " =\n";
    else
      text += '#' + std::string(key.leaf()) + " = " + toml_text(default_value) + '\n';
  }
  return text;
}

}  // namespace p2p
