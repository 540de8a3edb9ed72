#include "cli/settings/credentials.hpp"

#include <filesystem>

namespace p2p {

std::string find_credential(const Environment& environment, std::string_view name) {
  constexpr std::uintmax_t placeholder_bytes = 1;  // the unit's "-", which stands for a missing file
  const std::filesystem::path folder(environment.get("CREDENTIALS_DIRECTORY"));
  if (folder.empty()) return {};
  std::error_code ignored;
  if (std::filesystem::exists(folder / name, ignored)) return folder / name;
  const std::filesystem::path decrypted = folder / ("p2p_admin." + std::string(name));
  const bool is_set = std::filesystem::exists(decrypted, ignored) &&
                      std::filesystem::file_size(decrypted, ignored) != placeholder_bytes;
  return is_set ? decrypted.string() : std::string();
}

}  // namespace p2p
