// SourceTree: walks the sources of a copy, each folder before its contents. A source that is a symbolic link is followed,
// and links inside a folder are not. `dir/` stands for the contents of `dir`. The last part of a source that does not
// exist may be a glob.
//
// Threads: one at a time. Limits: it holds the names in the folders that lead to the current entry, and with
// several sources the paths of all files.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "files/confined_folder.hpp"
#include "files/copy_message.hpp"

namespace p2p {

struct CopySource {
  std::string path;  ///< with `input`: its name in the copy
  /// A descriptor to read instead. If `is_spooled`, it is a file that others read too; otherwise it is read once.
  int input = -1;
  bool is_spooled = false;
};

struct SourceEntry {
  CopyMessage offer;    ///< folder, link, file (without its id) or problem
  CopySource source{};  ///< of a file; relative to `root`, if there is one
  std::shared_ptr<ConfinedFolder> root{};

  [[nodiscard]] std::string shown() const { return root ? root->full_path(source.path) : source.path; }
  [[nodiscard]] Result<OpenedFile> open() const;
};

class SourceTree {
 public:
  explicit SourceTree(const std::vector<CopySource>& sources)
      : sources_(sources.rbegin(), sources.rend()), may_collide_(sources.size() > 1) {}

  /// None at the end.
  [[nodiscard]] std::optional<SourceEntry> next();

 private:
  struct Level {
    std::string path;                ///< below root_
    std::vector<std::string> names;  ///< still to come, last first
  };
  // These give none for a source that has no entry of its own.
  [[nodiscard]] Result<std::optional<SourceEntry>> enter_source(const CopySource& source);
  [[nodiscard]] Result<std::optional<SourceEntry>> enter_name(const std::string& path);
  [[nodiscard]] Result<void> check_unique(const SourceEntry& entry);
  [[nodiscard]] Result<void> expand_glob(const std::string& path);
  [[nodiscard]] Result<void> enter_folder(const std::string& path);

  std::vector<CopySource> sources_;  // still to come, last first
  std::shared_ptr<ConfinedFolder> root_;
  std::string root_name_;  // in the copy; empty: only its contents are copied
  std::vector<Level> levels_;
  const bool may_collide_;
  std::set<std::string> offered_;  // files and links, if `may_collide_`
};

}  // namespace p2p
