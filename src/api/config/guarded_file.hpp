// Reads configuration and secret files: the whole file up to a limit, and only if no other user can change it
// or, for a secret, read it.
//
// Docker and Kubernetes mount secrets read-only and readable for everyone, mostly with mode 0444. There `chmod` is
// impossible and the container the border, so that such a file is read with a warning.
#pragma once

#include <string>

#include <sys/stat.h>

#include "base/result.hpp"

namespace p2p {

enum class Guard {
  readable,  ///< other users may read it
  secret,    ///< only the owner and the group may read it, unless it is on a read-only mount
};

struct GuardedFile {
  std::string text;
  bool is_world_readable = false;
  bool is_mounted = false;  ///< as above
  std::string warning;      ///< what would be refused elsewhere; empty: nothing
};

/// Whether the file is mounted as above: on a read-only file system, or root's or this user's with a mode that lets
/// nobody write.
[[nodiscard]] bool is_mounted_secret(int file, const struct stat& facts);

/// not_found when the file does not exist. invalid_params with a message that does not repeat the path; for a
/// wrong mode or owner it contains the chmod or chown command. Symbolic links are followed.
[[nodiscard]] Result<GuardedFile> read_guarded(const std::string& path, Guard guard, std::size_t limit);

}  // namespace p2p
