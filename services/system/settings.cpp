#include "settings.hpp"

#include <string_view>

namespace system_service {
namespace {

using p2p::Value;

std::int64_t number_of(const Value& config, std::string_view key, std::int64_t fallback, std::int64_t least,
                       std::int64_t most, std::vector<std::string>& warnings) {
  const Value& value = config[key];
  if (value.is_null()) return fallback;
  if (value.kind() == Value::Kind::integer && value.as_int() >= least && value.as_int() <= most)
    return value.as_int();
  warnings.push_back("system." + std::string(key) + " must be " + std::to_string(least) + " to " +
                     std::to_string(most) + "; " + std::to_string(fallback) + " is used");
  return fallback;
}

KillScope scope_of(const Value& value, std::vector<std::string>& warnings) {
  if (value.is_null()) return KillScope::own;
  const std::string_view word = value.is_string() ? std::string_view(value.as_string()) : "";
  if (word == "own") return KillScope::own;
  if (word == "any") return KillScope::any;
  if (word != "none")
    warnings.emplace_back(
        "system.processes_kill must be \"own\", \"any\" or \"none\"; \"none\" is used until you correct it");
  return KillScope::none;
}

std::vector<std::string> globs_of(const Value& value, std::vector<std::string>& warnings) {
  std::vector<std::string> globs;
  bool is_valid = value.is_null() || value.is_array();
  if (value.is_array()) {
    for (const Value& glob : value.as_array()) {
      if (glob.is_string() && !glob.as_string().empty())
        globs.push_back(glob.as_string());
      else
        is_valid = false;
    }
  }
  if (!is_valid)
    warnings.emplace_back(
        "system.services_allow must be a list of unit names or globs, each a non-empty string; anything else "
        "in this setting is ignored until you correct it");
  return globs;
}

}  // namespace

Settings read_settings(const Value& config, std::vector<std::string>& warnings) {
  Settings settings;
  settings.sample_interval_ms =
      number_of(config, "sample_interval_ms", settings.sample_interval_ms, 250, 60'000, warnings);
  settings.execute_timeout_max =
      number_of(config, "execute_timeout_max", settings.execute_timeout_max, 1, 590, warnings);
  settings.output_max = static_cast<std::size_t>(number_of(
      config, "output_max", static_cast<std::int64_t>(settings.output_max), 1024, 16 << 20, warnings));
  settings.services_allow = globs_of(config["services_allow"], warnings);
  settings.processes_kill = scope_of(config["processes_kill"], warnings);
  return settings;
}

}  // namespace system_service
