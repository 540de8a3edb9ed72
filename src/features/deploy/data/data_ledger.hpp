// DataLedger: keeps the table's record of data folders true. Each node compares the table with what its DataWatch sees, and
// tells the writer for as long as they differ. So the writer polls nobody, and a failover or a restore loses no news.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <map>
#include <string>

#include "deploy/data/data_watch.hpp"
#include "deploy/machine/known_losses.hpp"
#include "deploy/machine/service_keeper.hpp"
#include "deploy/table/deployment_store.hpp"

namespace p2p {

class DataLedger {
 public:
  /// Registers its route.
  DataLedger(DeployContext& node, DeploymentStore& table, const DataWatch& watch, const ServiceKeeper& keeper,
             const KnownLosses& losses);

  /// Call it once a second.
  void tick();
  /// As in DeployedData.
  [[nodiscard]] bool has_unrecorded_loss(const std::string& service) const;

 private:
  using News = std::map<std::string, DataNews>;  // by service

  [[nodiscard]] News own_news() const;
  void tell_writer();
  [[nodiscard]] Result<Value> receive(const PeerCall& call);
  void record();

  DeployContext& node_;
  DeploymentStore& table_;
  const DataWatch& watch_;
  const ServiceKeeper& keeper_;
  const KnownLosses& losses_;
  News told_;
  Instant told_at_{}, recorded_at_{};
  std::map<std::string, News> received_;  // by node
};

}  // namespace p2p
