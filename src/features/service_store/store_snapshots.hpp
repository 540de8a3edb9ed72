// StoreSnapshots: renews the snapshots (database/store_snapshot.hpp) of the stores that have changed, one at a time, on the pool.
// It also lets a store that turns out to be damaged or missing fall back to its snapshot, and reports that.
//
// Threads: the main loop.
#pragma once

#include "database/store_databases.hpp"
#include "feature/feature.hpp"
#include "service_store/store_backend.hpp"

namespace p2p {

class StoreSnapshots {
 public:
  StoreSnapshots(ClusterContext& node, StoreDatabases& databases, StoreBackend& backend)
      : node_(node), databases_(databases), backend_(backend) {}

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
  void finish_write(const std::string& name, const StoreState& state, const Result<void>& written);
  void fall_back_where_needed();

  ClusterContext& node_;
  StoreDatabases& databases_;
  StoreBackend& backend_;
  std::map<std::string, Last> last_;
  /// Each store that has had a database, with the time of the snapshot that was tried for its present damage.
  std::map<std::string, std::optional<std::filesystem::file_time_type>> tried_snapshots_;
  bool is_writing_ = false;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
