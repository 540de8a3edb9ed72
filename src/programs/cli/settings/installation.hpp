// Where this program is installed, and the scripts of packaging/ that are installed with it.
#pragma once

#include <filesystem>
#include <string_view>

namespace p2p {

/// Whether this program is the one that the Debian package, the rpm or the archive's installer has installed.
[[nodiscard]] bool is_installed_program();

/// The path of a file in lib/p2p_admin next to the program's folder; empty if it does not exist.
[[nodiscard]] std::filesystem::path packaged_file(std::string_view name);

/// The same for a helper program, in libexec/p2p_admin.
[[nodiscard]] std::filesystem::path packaged_helper(std::string_view name);

}  // namespace p2p
