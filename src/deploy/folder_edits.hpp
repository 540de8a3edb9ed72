// FolderEdits: finds the files of a deployed service that were edited on the node, by comparing its folder with its
// package. An edit is a file of the package that was changed or deleted, or a file with code or settings that was added
// to one of the package's folders. Other new files are taken to be the service's own data.
//
//   FolderEdits edits(*list_package(archive));
//   edits.find(folder);     // {"main.py", "util/new.py (added)"}; a later call reads only what has changed since
//
// Threads: one at a time; reads the disk.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <tuple>
#include <vector>

#include "deploy/package.hpp"

namespace p2p {

class FolderEdits {
 public:
  /// `entries` are sorted by path.
  explicit FolderEdits(std::vector<PackageEntry> entries)
      : entries_(std::move(entries)), seen_(entries_.size()) {}

  [[nodiscard]] std::vector<std::string> find(const std::filesystem::path& folder);

 private:
  struct Seen {
    std::tuple<std::uint64_t, std::int64_t, std::int64_t, std::int64_t> stamp{};  // inode, size and ctime
    std::vector<std::string> edits{};
  };
  void find_added(const std::filesystem::path& folder, const std::string& inside,
                  std::vector<std::string>& edits) const;

  std::vector<PackageEntry> entries_;
  std::vector<Seen> seen_;  // one for each entry
};

/// "main.py, util.py (deleted) and 3 more"; empty when there are none.
[[nodiscard]] std::string summarise_edits(const std::vector<std::string>& edits);

}  // namespace p2p
