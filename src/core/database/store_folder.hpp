// StoreFolder: the files stores/NAME.db of a state directory. It keeps the most recently used ones open.
//
// Threads:  one at a time; all calls block. Several processes may share the folder.
// Lifetime: a pointer from `open` is valid until that store is replaced, or `max_open` others have been opened.
#pragma once

#include <list>
#include <set>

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

class StoreFolder {
 public:
  /// Each takes three descriptors, and up to 1 MiB of cache.
  static constexpr std::size_t max_open = 32;

  StoreFolder(const StateDir& state, const Clock& clock) : state_(state), clock_(clock) {}

  /// Once damage has been met, it fails until the file is replaced.
  [[nodiscard]] Result<StoreDatabase*> open(const std::string& name, IfMissing missing = IfMissing::fail);
  /// Atomic and durable, also if the file is missing. A damaged one is kept as NAME.db.damaged.
  [[nodiscard]] Result<void> replace(const std::string& name, StoreDatabase& source);
  /// The same with what `fill` puts into an empty database. Its failure changes nothing.
  [[nodiscard]] Result<void> rebuild(const std::string& name,
                                     const std::function<Result<void>(StoreDatabase&)>& fill);

  /// Of the stores that were used since the last call; not_found for those without a file.
  [[nodiscard]] StoreStates take_states();

 private:
  struct OpenFile {
    std::string name;
    ino_t inode;
    StoreDatabase database;
  };

  [[nodiscard]] Result<StoreDatabase*> open_file(const std::string& name);
  [[nodiscard]] Result<void> write_file(const std::string& name, StoreDatabase& source);
  [[nodiscard]] Result<UniqueFd> lock() const;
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
