// KnownLosses: since when a data folder on this node has lacked its data, and whether a restore has brought that back. DataLedger
// then ends the report `data_lost`. The file nodes/PORT/losses keeps both facts, because the writer may be away for long.
//
//  1. The node starts at 02:00 with an empty disk. The copy starts, and writes new files.
//  2. An archive of 03:00 has only those files, so its restore changes nothing here.
//  3. An archive of the day before has the lost data, so its restore ends the report.
//
// Without an entry, only `service accept-loss` ends a report. So a file that is lost or unreadable hides nothing.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "deploy/data/data_watch.hpp"
#include "deploy/table/deployment_store.hpp"

namespace p2p {

class KnownLosses {
 public:
  KnownLosses(DeployContext& node, const DeploymentStore& table, const DataWatch& watch);

  /// Call it once a second, after DataWatch::watch and before DataLedger::tick.
  void tick();

  // As in DeployedData.
  [[nodiscard]] std::string note_restore(const std::string& folder, std::optional<WallTime> archived_at);
  [[nodiscard]] bool is_ending(const std::string& folder) const {
    return is_restored(folder) && is_reported(folder);
  }

  [[nodiscard]] bool is_restored(const std::string& folder) const;

 private:
  struct Loss {
    WallTime since{};
    bool is_restored = false;
    bool is_from_file = false;  ///< the folder may have been lost again while the node was stopped
  };

  [[nodiscard]] std::string file() const { return node_.home + "/losses"; }
  [[nodiscard]] Result<void> save();
  [[nodiscard]] bool is_reported(const std::string& folder) const;
  /// Returns whether the entry has changed.
  [[nodiscard]] bool follow(const std::string& folder);

  DeployContext& node_;
  const DeploymentStore& table_;
  const DataWatch& watch_;
  std::map<std::string, Loss> losses_;  // by folder
  bool is_saved_ = true;
};

}  // namespace p2p
