// A whole folder as a stream in the tar format, with its modes, times and links. Owners and extended attributes are not restored.
//
// An archive that is written here begins with a manifest and ends with a checksum (folder_tar_manifest.hpp).
// Neither direction follows a symbolic link, even one that another process creates meanwhile.
//
// Threads: any. The calls block.
// Limits:  `max_tar_*`. Files may have any size and number.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "archive/folder_tar_manifest.hpp"
#include "base/result.hpp"

namespace p2p {

/// A path must still fit into PATH_MAX below its folder. Each level costs a descriptor.
inline constexpr std::size_t max_tar_path = 3072, max_tar_depth = 128;
/// The paths of the folders stay in memory until the end of an archive.
inline constexpr std::size_t max_tar_folder_bytes = std::size_t{256} << 20;

struct TarTotals {
  std::uint64_t entries = 0, bytes = 0;   ///< the bytes are those in files
  std::optional<TarManifest> manifest{};  ///< with one, the archive's checksum is correct too
};

struct TarOptions {
  /// Names at the top of the folder that are left out with a warning, each with its reason. With an empty reason, writing
  /// gives no warning.
  std::map<std::string, std::string, std::less<>> left_out{};
  /// Gets "PATH: what has happened" for each entry that is left out, is altered, points outside, or changes while it is read.
  std::function<void(const std::string&)> warn;
  /// May refuse an archive that is being read, before anything is unpacked. The manifest has not been verified yet.
  std::function<Result<void>(const std::optional<TarManifest>&)> admit{};
};

using TarSink = std::function<Result<void>(std::string_view)>;
/// Returns the next bytes, which stay valid until the next call, or none at the end.
using TarSource = std::function<Result<std::string_view>()>;

/// After an error, the output lacks the mark that ends an archive.
[[nodiscard]] Result<TarTotals> write_folder_tar(int folder, const TarManifest& manifest, const TarSink& sink,
                                                 const TarOptions& options);

/// Unpacks an archive, which may be compressed with gzip, into an empty folder. It fails with invalid_params if the archive is
/// incomplete or damaged, or has a device or a path that leaves the folder. It fails before the disk is completely full. The
/// caller syncs the files, or deletes them after an error.
[[nodiscard]] Result<TarTotals> read_folder_tar(const TarSource& source, int folder,
                                                const TarOptions& options);
/// The same without writing anything, so it does not notice links that cannot be created or followed.
[[nodiscard]] Result<TarTotals> verify_folder_tar(const TarSource& source, const TarOptions& options);

/// The sorted names in an open folder.
[[nodiscard]] Result<std::vector<std::string>> names_in_folder(int folder, std::string_view path);
/// Whether a symbolic link at this relative path is absolute, or points above the folder.
[[nodiscard]] bool link_leaves_folder(std::string_view path, std::string_view target);
/// A path as valid UTF-8, for a message.
[[nodiscard]] std::string shown_tar_path(std::string_view path);

}  // namespace p2p
