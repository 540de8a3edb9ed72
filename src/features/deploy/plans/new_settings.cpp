#include "deploy/plans/new_settings.hpp"

#include <algorithm>
#include <set>
#include <span>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "archive/package.hpp"
#include "base/text/toml.hpp"
#include "deploy/maintenance/restart_turns.hpp"
#include "hosting/settings/service_toml.hpp"
#include "hosting/settings/vars_toml.hpp"
#include "model/previous_release.hpp"
#include "model/var_name.hpp"

namespace p2p {
namespace {

/// This is no key. A node of an earlier release would pass such a variable as text.
constexpr std::string_view implied_var_type_setting = "vars with the type of their config";

/// The previous release refuses these keys.
constexpr std::string_view new_setting_keys[] = {"limits.threads", "limits.stream_threads",
                                                 implied_var_type_setting};
/// Plans and the checks of owners depend on these. KEY=VALUE is one value of a key.
constexpr std::string_view planned_setting_keys[] = {"isolation=account", "isolation=auto", "program"};

bool has_setting(const TomlNode& table, std::string_view key) {
  if (const std::size_t equals = key.find('='); equals != std::string_view::npos) {
    const TomlNode* const given = table.find(key.substr(0, equals));
    return given != nullptr && given->value == Value(key.substr(equals + 1));
  }
  const std::size_t dot = key.find('.');
  const TomlNode* const member = table.find(key.substr(0, dot));
  return member != nullptr && (dot == std::string_view::npos || has_setting(*member, key.substr(dot + 1)));
}

}  // namespace

std::string packaged_service_toml(const ArchiveFile& archive) {
  return read_package_file(archive, std::string(service_toml_name), service_toml_limit).value_or("");
}

Result<void> check_service_toml(std::string_view text, const std::string& service, const std::string& file) {
  HostingResult<ServiceSettings> settings = read_service_toml(service, text);
  if (settings) return {};
  if (!file.empty()) settings.error().file = service + '/' + file;
  return fail(Error(Errc::invalid_params, settings.error().text()).with("reason", "invalid_settings"));
}

Result<void> check_service_toml_size(const ArchiveFile& archive) {
  const Result<std::string> text =
      read_package_file(archive, std::string(service_toml_name), service_toml_limit);
  if (text || text.error().code() != Errc::too_large) return {};
  return fail(
      Error(Errc::invalid_params, fmt::format("service.toml: larger than {} KiB, so no node would load it",
                                              service_toml_limit / 1024))
          .with("reason", "invalid_settings"));
}

std::vector<std::string> new_settings_of(std::string_view service_toml) {
  std::vector<std::string> used;
  const Result<TomlNode> settings = read_toml(service_toml);
  for (const auto& keys : {std::span<const std::string_view>(new_setting_keys), {planned_setting_keys}})
    for (const std::string_view key : keys)
      if (settings && has_setting(*settings, key)) used.emplace_back(key);
  for (const std::string_view setting : {exclusive_setting, stateful_setting})
    if (const TomlNode* const flag =
            settings ? settings->find(setting.substr(0, setting.find('='))) : nullptr;
        flag != nullptr && flag->value == Value(true))
      used.emplace_back(setting);
  if (settings && states_no_data(*settings)) used.emplace_back(stateless_setting);
  if (settings && has_setting(*settings, stop_first_setting)) used.emplace_back(stop_first_setting);
  if (settings && has_implied_var_types(*settings)) used.emplace_back(implied_var_type_setting);
  return used;
}

std::vector<std::string> new_settings_in(const ArchiveFile& archive) {
  std::vector<std::string> used = new_settings_of(packaged_service_toml(archive));
  if (is_large_package(archive).value_or(false)) used.emplace_back(large_package_setting);
  return used;
}

std::optional<ProgramFacts> program_facts_in(const ArchiveFile& archive) {
  return ProgramFacts::of(packaged_service_toml(archive));
}

std::vector<std::string> variables_of(std::string_view service_toml) {
  const Result<TomlNode> settings = read_toml(service_toml);
  const TomlNode* const vars = settings ? settings->find("vars") : nullptr;
  if (vars == nullptr) return {};
  std::set<std::string> names;
  for (const TomlNode& member : vars->members)
    if (const TomlNode* const name = member.is_table ? member.find("name") : &member;
        name != nullptr && name->value.is_string() && is_var_name(name->value.as_string()))
      names.insert(name->value.as_string());
  return {names.begin(), names.end()};
}

bool has_new_settings(const std::vector<std::string>& keys) {
  return std::ranges::find_first_of(keys, new_setting_keys) != keys.end();
}

Result<void> check_settings_known(const std::vector<std::string>& keys, const NodeRows& rows) {
  std::vector<std::string_view> used, older;
  for (const std::string_view key : new_setting_keys)
    if (std::ranges::count(keys, key) > 0) used.push_back(key);
  for (const NodeRow& row : rows)
    if (is_previous_release(row.level())) older.emplace_back(row.id);
  if (used.empty() || older.empty()) return {};
  return fail(
      Error(Errc::conflict,
            fmt::format("service.toml: p2p_admin on {} is too old for '{}'; nothing was changed",
                        fmt::join(older, ", "), fmt::join(used, "' and '")))
          .with("hint", "upgrade p2p_admin on those nodes, select other nodes, or remove the settings"));
}

}  // namespace p2p
