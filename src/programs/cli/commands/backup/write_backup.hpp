// Writes a Snapshot as a tar archive, compressed with gzip, and reads it back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "cli/commands/backup/snapshot.hpp"

namespace p2p::backup {

struct Written {
  std::size_t files = 0;
  std::uint64_t bytes = 0;                 ///< before compression
  std::vector<std::string> changed_files;  ///< of services: written to while they were copied
  std::set<std::string> torn;  ///< as in torn_data.hpp, except for services with `stateful = false`
  std::vector<std::string> damaged_stores;  ///< databases that are missing, or were copied as they are
  std::vector<std::string> skipped_files;   ///< of accounts, as in Snapshot
  std::set<std::string> accounts;           ///< the data folders that were saved completely
  std::map<std::string, std::string> lost_accounts;  ///< the others, each with the first reason
};

/// `accounts`: the folders NAME@PORT whose data is added. A process that root has started reads them as root.
/// `path`: the name of `file`, for errors. After an error the archive has no end, so no restore accepts it.
[[nodiscard]] Result<Written> write_backup(const Snapshot& snapshot,
                                           const std::vector<std::string>& lost_versions,
                                           const std::set<std::string>& accounts, int file,
                                           const std::string& path);

/// Syncs `file` and checks that a restore accepts it and finds everything that was written.
[[nodiscard]] Result<void> verify_backup(const Written& written, int file, const std::string& path);

}  // namespace p2p::backup
