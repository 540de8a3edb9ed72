// CommitBatch: makes the changes of a copy durable, and only then reports them. It syncs the new files, renames each over
// its target, and syncs the folders. So after a crash a target has its old or its new contents.
//
// A few files are synced one by one. For many, their file systems are synced, which takes one wait for the disk. A long
// copy does that on a second thread while it receives the next files.
//
// Threads: one at a time; the listener is called on that thread. Lifetime: call `commit` before destroying it.
#pragma once

#include <future>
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
  /// Returns when all changes have been reported.
  void commit();

 private:
  struct Pending {
    std::vector<Change> changes;
    std::map<dev_t, UniqueFd> file_systems;
    std::size_t locked = 0, text_bytes = 0;

    [[nodiscard]] bool syncs_each() const noexcept;
    [[nodiscard]] bool is_full() const noexcept;
    [[nodiscard]] Result<void> sync_file_systems(const ConfinedFolder& root) const;
    /// Gives the changes, of which some may have the result `failed` now.
    [[nodiscard]] std::vector<Change> make_durable(ConfinedFolder& root) &&;
  };

  void commit_in_background();
  void finish_background();
  void report(const std::vector<Change>& changes) const;

  TargetFolder& target_;
  const CopyListener& listener_;
  Pending pending_;
  /// Starts small, so that a distant sender gets most results while it still sends, and not in further round trips.
  std::size_t next_background_changes_ = 64;
  std::future<std::vector<Change>> background_;
};

}  // namespace p2p
