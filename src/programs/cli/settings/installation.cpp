#include "cli/settings/installation.hpp"

namespace p2p {
namespace {

std::filesystem::path own_program_path() {
  std::error_code ignored;
  return std::filesystem::read_symlink("/proc/self/exe", ignored);
}

std::filesystem::path existing_in_prefix(std::string_view folder, std::string_view name) {
  const std::filesystem::path path = own_program_path().parent_path().parent_path() / folder / name;
  std::error_code ignored;
  return std::filesystem::exists(path, ignored) ? path : std::filesystem::path();
}

}  // namespace

bool is_installed_program() {
  const std::filesystem::path program = own_program_path();
  std::error_code ignored;  // /opt may be a link
  return program == "/usr/bin/p2p_admin" ||
         std::filesystem::equivalent(program, "/opt/p2p_admin/bin/p2p_admin", ignored);
}

std::filesystem::path packaged_file(std::string_view name) {
  return existing_in_prefix("lib/p2p_admin", name);
}

std::filesystem::path packaged_helper(std::string_view name) {
  return existing_in_prefix("libexec/p2p_admin", name);
}

}  // namespace p2p
