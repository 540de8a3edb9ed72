// What the folder of a service holds, for comparing it with what a deployment has put there.
//
// Threads: any; reads the disk.
#pragma once

#include <filesystem>
#include <span>
#include <string>
#include <vector>

#include "archive/package.hpp"

namespace p2p {

/// Only what `pack_folder` would pack counts. All members but `hash` are empty for a folder that cannot be packed.
struct FolderContent {
  /// As a package; for a folder that cannot be packed, a name that stays with it. Empty from `list_content`.
  std::string hash{};
  std::string files{};           ///< a digest of `entries`
  std::string program_digest{};  ///< as in ServiceVersions::Installed; empty unless it is a program
  std::vector<PackageEntry> entries{};
};

[[nodiscard]] bool is_program_folder(const std::filesystem::path& folder);

[[nodiscard]] FolderContent pack_content(const std::filesystem::path& folder);
/// Faster, because it makes no archive. `known`: as for `list_folder_entries`.
[[nodiscard]] FolderContent list_content(const std::filesystem::path& folder,
                                         std::span<const PackageEntry> known = {});

/// Changes when one of these entries is edited, replaced or removed, or something is added, but not when a file gets another name.
[[nodiscard]] std::string stamp_of_entries(const std::filesystem::path& folder,
                                           std::span<const PackageEntry> entries);

/// Creates `folder` with the package's files, as `unpack_changes` does, and waits until they are on the disk. After a failure the
/// caller removes it. The result has no `hash`.
[[nodiscard]] Result<FolderContent> unpack_durably(const ArchiveFile& archive,
                                                   const std::filesystem::path& folder,
                                                   const EarlierFiles& earlier);
/// Of a file or a folder.
[[nodiscard]] Result<void> sync_path(const std::filesystem::path& path);

}  // namespace p2p
