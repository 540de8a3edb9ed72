// Contents: the state directory in an archive, checked as a whole before anything is unpacked. It may lie under any
// folder of the archive, such as p2p_admin/ or var/lib/p2p_admin/, and is recognised by its cluster.json.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <set>
#include <string>

#include "base/result.hpp"
#include "cli/commands/backup/archive_reader.hpp"

namespace p2p::backup {

struct Contents {
  std::string prefix;  ///< of the state directory in the archive: "p2p_admin/", or empty
  /// What is restored, by its name in the state directory. Each entry's folder is listed too.
  std::map<std::string, Entry> entries;
  std::size_t files = 0;
  std::uint64_t bytes = 0;
  std::set<std::string> lost;     ///< what `backup` has found damaged or missing
  std::set<std::string> outside;  ///< the archive's other folders, such as etc/p2p_admin
  std::set<std::string>
      skipped_files;  ///< in the data of services: special files, and links that lead out of it
};

/// Reads the whole archive. invalid_params when it is damaged, unsafe, or holds no state directory.
[[nodiscard]] Result<Contents> read_contents(int archive);

/// Reads the archive again, into an empty `folder`. Only its owner gets access to the files.
[[nodiscard]] Result<void> unpack_contents(int archive, const Contents& contents,
                                           const std::filesystem::path& folder);

}  // namespace p2p::backup
