// StoreFolder: the files stores/NAME.db of a state directory. It keeps the most recently used ones open.
//
// Threads:  one at a time; all calls block. Several processes may share the folder.
// Lifetime: a pointer from `open` is valid until that store is replaced, or `max_open` others have been opened.
#pragma once

#include <list>
#include <set>

#include "database/confirmed_mark.hpp"
#include "database/store_database.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// For a store without a file: not_found, or an empty store in memory, which must only be read.
enum class IfMissing { fail, empty };

/// By name. An error says why the file cannot be used.
using StoreStates = std::map<std::string, Result<StoreState>, std::less<>>;

[[nodiscard]] inline std::string store_database_file(const std::string& name) {
  return "stores/" + name + ".db";
}

/// Says that a store's database has lost confirmed commits. It stays until an administrator deletes it.
[[nodiscard]] inline std::string store_loss_file(const std::string& name) {
  return "stores/" + name + ".lost";
}

class StoreFolder {
 public:
  /// Each takes four descriptors, and up to 1 MiB of cache.
  static constexpr std::size_t max_open = 32;

  StoreFolder(const StateDir& state, const Clock& clock) : state_(state), clock_(clock) {}

  /// Once damage has been met, it fails until the file is replaced. A database that is behind its ConfirmedMark opens, and
  /// gets a `store_loss_file`.
  [[nodiscard]] Result<StoreDatabase*> open(const std::string& name, IfMissing missing = IfMissing::fail);
  /// Atomic and durable, also if the file is missing. A damaged one is kept as NAME.db.damaged.
  [[nodiscard]] Result<void> replace(const std::string& name, StoreDatabase& source);
  /// The same with what `fill` puts into an empty database. Its failure changes nothing.
  [[nodiscard]] Result<void> rebuild(const std::string& name,
                                     const std::function<Result<void>(StoreDatabase&)>& fill);

  /// Processes that share the folder hold this while they write, because a commit may end with a checkpoint. `replace` and
  /// `checkpoint` take it themselves. It is not the lock of StateDir, which a caller may hold. It creates the folder.
  [[nodiscard]] Result<UniqueFd> lock() const;
  /// On the connection that writes.
  [[nodiscard]] Result<void> checkpoint(const std::string& name);

  /// Of the stores that were used since the last call; not_found for those without a file. It also sets their marks, so call it
  /// before a write is confirmed.
  [[nodiscard]] StoreStates take_states();
  /// Makes the marks durable.
  [[nodiscard]] Result<void> sync_marks();

 private:
  struct OpenFile {
    std::string name;
    ino_t inode;
    StoreDatabase database;
    ConfirmedMark mark;
  };

  [[nodiscard]] Result<StoreDatabase*> open_file(const std::string& name);
  [[nodiscard]] Result<void> write_file(const std::string& name, StoreDatabase& source);
  [[nodiscard]] Result<void> report_lost_commits(OpenFile& file) const;
  /// The dot keeps it out of backups, whose databases are whole.
  [[nodiscard]] std::string mark_path(const std::string& name) const {
    return state_.path().native() + "/stores/." + name + ".confirmed";
  }
  [[nodiscard]] std::string path_of(const std::string& name) const {
    return state_.path().native() + '/' + store_database_file(name);
  }
  void close(const std::string& name);

  const StateDir& state_;
  const Clock& clock_;
  std::list<OpenFile> open_;                                // the most recently used first
  std::map<std::string, std::pair<ino_t, Error>> damaged_;  // also after they have been closed
  std::optional<StoreDatabase> empty_;
  std::set<std::string> used_;
};

}  // namespace p2p
