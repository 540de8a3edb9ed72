#include "cli/settings/credentials.hpp"

#include <filesystem>
#include <fstream>

namespace p2p {

std::string find_credential(const Environment& environment, std::string_view name) {
  const std::filesystem::path folder(environment.get("CREDENTIALS_DIRECTORY"));
  if (folder.empty()) return {};
  for (const std::filesystem::path& file : {folder / name, folder / ("p2p_admin." + std::string(name))}) {
    std::error_code ignored;
    // The unit's "-" stands for a missing file.
    const bool is_placeholder =
        std::filesystem::file_size(file, ignored) == 1 && std::ifstream(file).get() == '-';
    if (std::filesystem::exists(file, ignored) && !is_placeholder) return file;
  }
  return {};
}

}  // namespace p2p
