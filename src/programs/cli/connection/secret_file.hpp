// Reads and writes files that contain one secret, such as a token or a key.
#pragma once

#include <string>

#include "base/result.hpp"
#include "base/secrets/secret.hpp"

namespace p2p {

/// The content without byte-order mark and last line end; "-" reads stdin. invalid_params when the file cannot be read,
/// is over 64 KiB, or is readable by other users and not mounted by Docker or Kubernetes (config/guarded_file.hpp).
[[nodiscard]] Result<Secret> read_secret_file(const std::string& path);

/// The same without white space around it, for a token that people copy.
[[nodiscard]] Result<Secret> read_token_file(const std::string& path);
[[nodiscard]] Secret without_white_space(std::string_view text);  ///< around it

/// Replaces the file atomically, with mode 0600. Missing directories are created with mode 0700.
[[nodiscard]] Result<void> write_secret_file(const std::string& path, std::string_view bytes);

/// The whole file, or stdin for "-". invalid_params when it is over `limit` bytes or cannot be read.
[[nodiscard]] Result<std::string> read_file_or_stdin(const std::string& path, std::size_t limit);

}  // namespace p2p
