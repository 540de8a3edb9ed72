// Clients: the services that use the stores. They call the same methods of `_node` as real ones, on every machine, and tell the
// Ledger what they were answered.
#pragma once

#include <set>

#include "bridge/node_methods.hpp"
#include "feature/store_recovery.hpp"
#include "testing/cluster/cluster.hpp"
#include "tests/simulation/store/ledger.hpp"

namespace p2p::sim {

class Clients {
 public:
  Clients(Ledger& ledger, History& history) : ledger_(ledger), history_(history) {}

  /// Installs the feature `service_store`.
  void install(Node& node);
  /// From now on, it sends requests whenever it `is_active`.
  void start(Cluster& cluster);
  [[nodiscard]] bool is_idle() const { return busy_keys_.empty(); }
  /// Reads all keys on that machine, and waits for the responses. None if a read has failed.
  [[nodiscard]] std::optional<SavedStores> read_all(Cluster& cluster, const Machine& machine);

  /// What `coordinators recover` would refuse on that machine, whose node must be running.
  [[nodiscard]] Risks recovery_risks(const Machine& machine) const {
    return recoveries_.at(machine.id)->recovery_risks();
  }

  [[nodiscard]] static std::vector<StoreKey> all_keys();

  bool is_active = false;

 private:
  class OpenRequest;

  void send_one(Cluster& cluster);
  void call(const Machine& machine, const std::string& method, const StoreKey& key, Value params,
            NodeMethods::Reply reply);

  Ledger& ledger_;
  History& history_;
  std::map<std::string, const NodeMethods*> methods_;       // by machine; valid while its node runs
  std::map<std::string, const StoreRecovery*> recoveries_;  // likewise
  std::set<StoreKey> busy_keys_;
};

}  // namespace p2p::sim
