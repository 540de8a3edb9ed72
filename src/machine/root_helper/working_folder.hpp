// The caller's working directory, as the machine sees it. Threads: any.
#pragma once

#include <string>

#include "root_helper/connection.hpp"

namespace p2p::root_helper {

/// The caller's descriptor belongs to the mounts of its sandbox, where /home is empty and most folders are read-only.
/// So the folder is opened by its path, and the descriptor only proves that it is the same one.
/// A private /tmp or /var/tmp is mounted below /run first, so that `..` does not lead to the machine's.
[[nodiscard]] Outcome<UniqueFd> open_real_folder(const std::string& path, int callers);

/// Removes those mounts unless they are in use, including the ones that a killed helper has left.
void unmount_private_folders();

}  // namespace p2p::root_helper
