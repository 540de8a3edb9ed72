// StoreSnapshots: renews the snapshots (database/store_snapshot.hpp) of the stores that have changed, one at a time, on the pool.
// It also reports the stores that have fallen back to theirs.
//
// Threads: the main loop.
#pragma once

#include "database/store_databases.hpp"
#include "feature/feature.hpp"

namespace p2p {

class StoreSnapshots {
 public:
  StoreSnapshots(ClusterContext& node, StoreDatabases& databases) : node_(node), databases_(databases) {}

  void tick();
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

 private:
  struct Last {
    StoreState state;  // that was saved
    std::optional<Instant> tried_at;
    std::string error;
    bool lacked_space = false;
  };

  void write(const std::string& name, const StoreState& state);

  ClusterContext& node_;
  StoreDatabases& databases_;
  std::map<std::string, Last> last_;
  bool is_writing_ = false;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
