// Checks owners and permissions of the services folder before the node runs code from it. All files and
// folders must belong to the node's user or root, must not be writable by others, and must not be
// symbolic links: write access there gives all rights of the node. Errors contain the command that fixes
// them.
#pragma once

#include <string>
#include <string_view>

#include <sys/stat.h>
#include <sys/types.h>
#include <unistd.h>

#include "hosting/hosting_result.hpp"

namespace p2p {

/// What is wrong with a file or folder of a service; empty when it is fine. `path`: for the message; `us`:
/// the uid of the node.
[[nodiscard]] std::string permission_problem(const struct stat& facts, const std::string& path, uid_t us);

/// The same for a folder above the services. A folder of root with the sticky bit, such as /tmp, may be
/// writable by all. Of a symbolic link only the owner matters, because only the owner can change it.
[[nodiscard]] std::string parent_permission_problem(const struct stat& facts, const std::string& path,
                                                    uid_t us);

/// Checks `folder` and each folder above it, for the path as given and for the path after resolving links.
[[nodiscard]] HostingResult<void> check_path_permissions(const std::string& folder, uid_t us = ::geteuid());

/// The facts without write access for others, if the folder is a volume of Kubernetes with files from a ConfigMap. Its
/// mode is 0777, but nobody can write there: it is a read-only mount, and on the host only root reaches it.
[[nodiscard]] struct stat without_open_volume(struct stat facts, const std::string& path);

enum class FolderName {
  service,
  builtin,  ///< "system": part of the program
  ignored,  ///< ignored: hidden, or with a dot
  invalid,  ///< not a valid name for a service
};
[[nodiscard]] FolderName classify_folder_name(std::string_view name);

/// `text` quoted as one word for a shell.
[[nodiscard]] std::string quoted_for_shell(std::string_view text);

}  // namespace p2p
