#include "cli/commands/setup/setup_preview.hpp"

#include <fstream>

#include "cli/commands/setup/setup_config.hpp"
#include "cli/settings/installation.hpp"
#include "launcher/launch_request.hpp"
#include "node/version.hpp"

namespace p2p {
namespace {

PackagedUnit stopped_unit(std::string name) {
  PackagedUnit unit;
  unit.name = std::move(name);
  return unit;
}

Value value_of_flag(const FlagSetting& setting) {
  if (setting.key == "join.roaming") return true;
  if (setting.key != "join.coordinators" && setting.key != "join.hubs") return setting.texts.back();
  return Array(setting.texts.begin(), setting.texts.end());
}

}  // namespace

void preview_archive(Differences& differences) {
  if (is_installed_program()) return;
  std::string installed;
  std::ifstream("/opt/p2p_admin/lib/p2p_admin/VERSION") >> installed;
  differences.compare("program /opt/p2p_admin", installed.empty() ? Value() : Value{{"version", installed}},
                      Value{{"version", product_version}});
}

void preview_unit(const PackagedUnit& unit, bool restarts, Differences& differences) {
  differences.add("unit " + unit.name, "enabled", unit.is_enabled, true);
  differences.add("unit " + unit.name, "state", unit.state,
                  restarts && unit.is_active() ? "restarted" : "active");
}

void preview_socket(const std::string& name, Differences& differences) {
  const std::string facts = systemctl({"show", "--property=ActiveState,UnitFileState", name}).value_or("");
  if (facts.contains("=masked")) return;
  PackagedUnit unit = stopped_unit(name);
  unit.is_enabled = facts.contains("=enabled");
  if (facts.contains("=active")) unit.state = "active";
  preview_unit(unit, /*restarts=*/false, differences);
}

void preview_new_worker(const Invocation& args, const std::string& node_id, Differences& differences) {
  differences.add("node " + node_id, "role", Value(), "worker", Differences::Action::add);
  for (const FlagSetting& setting : settings_of_setup(args))
    differences.add(config_file_object(), setting.key, Value(), value_of_flag(setting));
  for (const auto& [key, value] : settings_of_new_machine())
    differences.add(config_file_object(), key, Value(), value);
  preview_unit(stopped_unit(launcher::socket_unit), /*restarts=*/false, differences);
  if (args.has("allow-root")) preview_unit(stopped_unit(root_socket_unit), /*restarts=*/false, differences);
  preview_unit(stopped_unit("p2p-admin@worker"), /*restarts=*/false, differences);
}

}  // namespace p2p
