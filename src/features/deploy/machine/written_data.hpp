// What a service that runs in its deployed folder has written there, as a service under the node's account does.
//
// Threads: any; reads the disk.
#pragma once

#include <cstdint>
#include <filesystem>

#include "deploy/machine/folder_content.hpp"
#include "launcher/written_files.hpp"

namespace p2p {

/// The files that were created or changed since the deployment, also those that the ignore rules hide from `content`. Edited code
/// and settings are not among them, and a program has none, because it runs in a copy.
/// `deployed_at`: nanoseconds since 1970. `is_as_deployed`: whether `content` is still the package's.
[[nodiscard]] launcher::WrittenFiles written_data(const std::filesystem::path& folder,
                                                  const FolderContent& content, std::int64_t deployed_at,
                                                  bool is_as_deployed);

}  // namespace p2p
