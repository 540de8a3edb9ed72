#include "deploy/new_settings.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/toml.hpp"
#include "deploy/package.hpp"
#include "hosting/service_toml.hpp"
#include "model/protocol_level.hpp"

namespace p2p {
namespace {

/// With the protocol level from which nodes know them.
constexpr std::pair<std::string_view, int> new_setting_keys[] = {
    {"interchangeable", 9}, {"health", 9}, {"vars", 10}, {"events", 10}, {"exclusive", 10}};

}  // namespace

std::vector<std::string> new_settings_in(std::string_view archive) {
  std::vector<std::string> used;
  const Result<std::string> text =
      read_package_file(archive, std::string(service_toml_name), service_toml_limit);
  const Result<TomlNode> settings = text ? read_toml(*text) : fail(text.error());
  for (const auto& [key, level] : new_setting_keys)
    if (settings && settings->find(key) != nullptr) used.emplace_back(key);
  if (const TomlNode* const flag = settings ? settings->find("exclusive") : nullptr;
      flag != nullptr && flag->value == Value(true))
    used.emplace_back(exclusive_setting);
  return used;
}

Result<void> check_settings_known(const std::vector<std::string>& keys, const Array& rows) {
  std::vector<std::string_view> used, older;
  int needed = 0;
  for (const auto& [key, level] : new_setting_keys) {
    if (std::ranges::count(keys, key) == 0) continue;
    used.push_back(key);
    needed = std::max(needed, level);
  }
  for (const Value& row : rows)
    if (protocol_level_of(row) < needed) older.emplace_back(row["node_id"].as_string());
  if (used.empty() || older.empty()) return {};
  return fail(
      Error(Errc::conflict,
            fmt::format("service.toml: p2p_admin on {} is too old for '{}'; nothing was changed",
                        fmt::join(older, ", "), fmt::join(used, "' and '")))
          .with("hint", "upgrade p2p_admin on those nodes, select other nodes, or remove the settings"));
}

}  // namespace p2p
