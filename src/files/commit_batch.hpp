// CommitBatch: makes the changes of a copy durable, and only then reports them. It syncs the new files, renames each over
// its target, and syncs the folders. So after a crash a target has its old or its new contents.
//
// A few files are synced one by one. For many, their file systems are synced, which takes one wait for the disk.
//
// Threads: one at a time. Lifetime: call `commit` before destroying it.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "files/copy_listener.hpp"
#include "files/target_folder.hpp"

namespace p2p {

class CommitBatch {
 public:
  struct Change {
    std::string path;  ///< from TargetFolder::place
    CopyMessage result;
    std::string diff{};
    std::string part{};      ///< the name beside it that replaces it; empty: it has been changed in place
    UniqueFd file{};         ///< of a part that is a file
    bool is_locked = false;  ///< `file` must stay open
  };

  CommitBatch(TargetFolder& target, const CopyListener& listener) : target_(target), listener_(listener) {}

  /// Commits when the batch is full.
  void add(Change change);
  void commit();

 private:
  [[nodiscard]] Result<void> sync_file_systems() const;
  [[nodiscard]] Result<void> replace(const Change& change);
  [[nodiscard]] Result<void> sync_entry(const Change& change);
  [[nodiscard]] bool syncs_each() const noexcept;

  TargetFolder& target_;
  const CopyListener& listener_;
  std::vector<Change> changes_;
  std::map<dev_t, UniqueFd> file_systems_;
  std::size_t locked_ = 0, text_bytes_ = 0;
};

}  // namespace p2p
