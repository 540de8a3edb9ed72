// Contents: the state directory in an archive, checked as a whole before anything is unpacked. It may lie under any
// folder of the archive, such as p2p_admin/ or var/lib/p2p_admin/, and is recognised by its cluster.json. The data of
// accounts is in p2p_admin-services/ beside it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "cli/commands/backup/archive_reader.hpp"
#include "launcher/acting_as.hpp"

namespace p2p::backup {

/// A folder of the archive that is restored as a whole.
struct Tree {
  std::string prefix;  ///< in the archive: "p2p_admin/", or empty
  /// What is restored, by its name in that folder. Each entry's folder is listed too.
  std::map<std::string, Entry> entries;
  std::size_t files = 0;
  std::uint64_t bytes = 0;
};

/// The Tree is the state directory.
struct Contents : Tree {
  std::map<std::string, Tree> accounts;  ///< the data of services with their own accounts, by NAME@PORT
  std::set<std::string> lost;            ///< what `backup` has found damaged or missing
  std::set<std::string> torn;            ///< as in torn_data.hpp
  std::set<std::string> outside;         ///< the archive's other folders, such as etc/p2p_admin
  std::set<std::string>
      skipped_files;  ///< in the data of services: special files, and links that lead out of it

  /// With those of the accounts.
  [[nodiscard]] std::size_t all_files() const;
  [[nodiscard]] std::uint64_t all_bytes() const;
};

/// Reads the whole archive. invalid_params when it is damaged, unsafe, or holds no state directory.
[[nodiscard]] Result<Contents> read_contents(int archive);

struct Destination {
  const Tree* tree = nullptr;
  std::filesystem::path folder;                ///< empty at first
  std::optional<launcher::UserIds> account{};  ///< who writes the files; none for the state directory
};

/// Reads the archive again, from its beginning. Only their owner gets access to the files.
[[nodiscard]] Result<void> unpack_trees(int archive, const std::vector<Destination>& destinations);

/// Whether the disk of `folder` has room for `bytes`. The error names `subject`.
[[nodiscard]] Result<void> check_room(const std::filesystem::path& folder, std::uint64_t bytes,
                                      const std::string& subject);

}  // namespace p2p::backup
