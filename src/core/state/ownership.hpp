// Checks that files of the state directory are private: a regular file or directory, owned by the node's user
// and inaccessible to others. Otherwise keys could have been read or replaced. The error names the command
// that repairs it.
#pragma once

#include <filesystem>
#include <string>

#include <sys/stat.h>

#include "base/result.hpp"

namespace p2p {

/// Directories must have mode 0700, files 0600 or less. unavailable with the `chmod` or `chown` command in
/// message and `hint`.
[[nodiscard]] Result<void> check_directory(const struct stat& facts, const std::string& path);
[[nodiscard]] Result<void> check_file(const struct stat& facts, const std::string& path);

/// Checks everything in the state directory, at the start. Directories with the work of programs (builds,
/// environments, data of services, sockets) are checked, but not their contents.
[[nodiscard]] Result<void> scan_state(int folder, const std::filesystem::path& path);

/// Quotes `text` as one word for a shell.
[[nodiscard]] std::string shell_quote(const std::string& text);

}  // namespace p2p
