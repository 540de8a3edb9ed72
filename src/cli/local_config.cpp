#include "cli/local_config.hpp"

#include <filesystem>

#include "cli/config_sources.hpp"
#include "state/network_files.hpp"

namespace p2p {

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
