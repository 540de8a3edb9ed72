// StoreMarks: makes the stores' marks (database/confirmed_mark.hpp) durable once a second, and reports the stores that were
// found behind theirs.
//
// Threads: the main loop.
#pragma once

#include "database/store_databases.hpp"
#include "feature/feature.hpp"

namespace p2p {

class StoreMarks {
 public:
  StoreMarks(ClusterContext& node, StoreDatabases& databases) : node_(node), databases_(databases) {}

  void tick();
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

 private:
  ClusterContext& node_;
  StoreDatabases& databases_;
  std::map<std::string, std::uint64_t> numbers_;  // of the stores at the last sync
  Instant next_sync_{};
  std::string error_;
};

}  // namespace p2p
