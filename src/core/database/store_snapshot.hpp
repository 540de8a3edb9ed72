// The files stores/NAME.snapshot. A program such as tar reads a database and its WAL at different moments, so its copy may be
// unusable. A snapshot is only ever replaced as a whole, so that copy has something to fall back to.
//
// Threads: any; all calls block. Several processes may share the folder.
#pragma once

#include "database/store_folder.hpp"

namespace p2p {

/// Only reads, on a connection of its own, so commits continue. A database that fails its check never replaces a snapshot.
[[nodiscard]] Result<void> write_store_snapshot(const StateDir& state, const std::string& name);

/// None if the store has no snapshot.
[[nodiscard]] std::optional<std::filesystem::file_time_type> store_snapshot_time(const StateDir& state,
                                                                                 const std::string& name);

/// The stores that have a database, or should have one. It needs no SQLite.
[[nodiscard]] Result<std::set<std::string>> expected_store_databases(const StateDir& state);

/// Checks the whole database. If it is damaged or missing, the snapshot takes its place, and the result is true.
/// An error says why the store cannot be used.
[[nodiscard]] Result<bool> check_or_fall_back(const StateDir& state, StoreFolder& folder,
                                              const std::string& name);

/// Says that a store has fallen back, why, and to which time. It stays until an administrator deletes it.
[[nodiscard]] inline std::string store_fallback_file(const std::string& name) {
  return "stores/" + name + ".fallback";
}

}  // namespace p2p
