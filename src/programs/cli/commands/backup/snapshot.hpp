// Snapshot: the files of a state directory as they were at one moment, although its nodes keep running.
//
// Nodes replace their files by renaming, under the directory's lock, and append to their logs. So it is enough to open all
// files and note their sizes under that lock, which takes milliseconds. Services write as they like, so their data is only
// listed here and read later. So are the databases of stores, of which SQLite gives a consistent image, and
// the many chunks of packages, which never change. Chunks that belong to no complete package are left out.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "cli/commands/backup/archive_reader.hpp"

namespace p2p::backup {

struct SnapshotFile {
  Entry entry;  ///< its name is relative to the state directory
  /// A file of the node has one of these two; one of a service, a database or a chunk has neither.
  std::optional<std::string> bytes{};
  UniqueFd file{};

  /// The beginning of a file of the node.
  [[nodiscard]] Result<std::string> read(std::size_t max_bytes) const;
};

struct Snapshot {
  std::filesystem::path folder;
  std::vector<SnapshotFile> files;         ///< each folder before its entries
  std::vector<std::string> skipped_files;  ///< special files, and links that a restore would not accept
  std::int64_t began_ns = 0;               ///< the `file_time_ns` before the data of services was listed

  [[nodiscard]] const SnapshotFile* find(std::string_view name) const;
};

/// not_found when no node has run in `folder`.
[[nodiscard]] Result<Snapshot> take_snapshot(const std::filesystem::path& folder);

}  // namespace p2p::backup
