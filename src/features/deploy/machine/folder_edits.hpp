// FolderEdits: finds the files of a deployed service that were edited on the node, by comparing its folder with its
// package. An edit is a file of the package that was changed or deleted, or a file with code or settings that was added
// to one of the package's folders. Other new files are taken to be the service's own data. A program runs in a snapshot of
// the folder and keeps no data in it, so for programs anything that would change that snapshot is an edit.
//
//   FolderEdits edits(*list_package(archive));
//   edits.find(folder);     // a later call reads only what has changed since
//
// Threads: one at a time; reads the disk.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <tuple>
#include <vector>

#include "archive/package.hpp"

namespace p2p {

struct FolderEdit {
  enum class Kind : std::uint8_t { changed, deleted, mode, added };
  std::string path;  ///< empty: the service's folder itself
  Kind kind = Kind::changed;
};

class FolderEdits {
 public:
  /// `entries` are sorted by path.
  explicit FolderEdits(std::vector<PackageEntry> entries, bool is_program = false)
      : entries_(std::move(entries)), seen_(entries_.size()), is_program_(is_program) {}

  /// Sorted by path.
  [[nodiscard]] std::vector<FolderEdit> find(const std::filesystem::path& folder);
  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }
  [[nodiscard]] bool is_program() const noexcept { return is_program_; }
  /// The size of the files that the last call had to compare again.
  [[nodiscard]] std::size_t changed_bytes() const noexcept { return changed_bytes_; }

 private:
  struct Seen {
    std::tuple<std::uint64_t, std::int64_t, std::int64_t, std::int64_t> stamp{};  // inode, size and ctime
    std::vector<FolderEdit> edits{};
  };
  /// Whether the result can change while the folder's stamp does not, as it does with the ignore rules.
  [[nodiscard]] bool find_added(const std::filesystem::path& folder, const std::string& inside,
                                std::vector<FolderEdit>& edits) const;

  std::vector<PackageEntry> entries_;
  std::vector<Seen> seen_;  // one for each entry
  bool is_program_;
  std::size_t changed_bytes_ = 0;
};

[[nodiscard]] bool is_code_or_settings(const std::filesystem::path& file);

/// "main.py, util.py (deleted) and 3 more"; empty when there are none.
[[nodiscard]] std::string summarise_edits(const std::vector<FolderEdit>& edits);

}  // namespace p2p
