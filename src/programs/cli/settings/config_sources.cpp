#include "cli/settings/config_sources.hpp"

#include <filesystem>

#include "config/managed_settings.hpp"
#include "state/network_files.hpp"
#include "state/node_id.hpp"

namespace p2p {

std::vector<ConfigSources::File> ConfigSources::default_files(const Environment& environment,
                                                              const std::string& config_flag) {
  std::vector<File> files{{system_config_file, false}};
  const std::string path = config_flag.empty() ? std::string(environment.get("P2P_CONFIG")) : config_flag;
  if (!path.empty()) files.push_back({path, true});
  return files;
}

Result<Config> ConfigSources::read() const {
  Config config;
  config.role = role;
  config.ready_fd = ready_fd;
  config.notify_socket = environment.get("NOTIFY_SOCKET");
  config.state_dir = default_state_dir(environment);
  config.variables = environment.for_services();
  find_sdk(config);
  ConfigReader reader(std::move(config));
  for (const File& file : files) reader.merge_file(file.path, file.required);
  const auto managed =
      managed_values ? ManagedSettings{*managed_values} : ManagedSettings::read(managed_file);
  managed ? reader.merge_texts(managed->values, managed_file + std::string(managed_origin))
          : reader.add_error("config set", managed.error().message());
  reader.merge_environment(environment);
  reader.merge_flags(flags);
  reader.merge_secrets(environment);
  return reader.finish();
}

std::string packaged_managed_file(const std::string& role) {
  return "/etc/p2p_admin/managed-" + role + ".json";
}

/// A state directory that cannot be searched is reported when the node opens it.
std::string own_managed_file(const std::string& state_dir, std::uint16_t port) {
  const std::string home = state_dir + '/' + node_folder(port);
  std::error_code error;
  (void)std::filesystem::exists(home + "/managed.json", error);
  return error ? "" : home + "/managed.json";
}

Result<Config> local_config() {
  ConfigSources sources;
  sources.environment = Environment::capture();
  sources.files = ConfigSources::default_files(sources.environment, {});
  return sources.read();
}

std::string state_dir_in_use(const std::string& own) {
  std::error_code ignored;
  for (const std::string_view sign : {ca_certificate_file, std::string_view("nodes")})
    for (const std::string& folder : {own, std::string(packaged_state_dir)})
      if (std::filesystem::exists(std::filesystem::path(folder) / sign, ignored)) return folder;
  return own;
}

}  // namespace p2p
