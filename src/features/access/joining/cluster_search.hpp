// ClusterSearch: leads a worker back to a cluster whose coordinators and gossip keys were replaced while it was off. As long as
// it sees no coordinator, it fetches the access table from the machines that it knew, a few at a time, and joins gossip at
// those that respond. The table is signed, so any machine may pass it on.
//
// Threads:  the main loop.
// Lifetime: everything that `Parts` refers to outlives it.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "access/table/access_sync.hpp"
#include "access/tokens/peer_identity.hpp"
#include "feature/feature.hpp"
#include "inventory/inventory.hpp"

namespace p2p {

class ClusterSearch {
 public:
  static constexpr std::size_t machines_per_round = 8;

  struct Parts {
    NodeContext& node;
    const Inventory& inventory;
    const PeerIdentity& identity;
    ReplicatedTable<AccessStore>& table;
    std::function<void(const Endpoint& at)> join;
  };

  explicit ClusterSearch(Parts parts)
      : parts_(std::move(parts)),
        ask_at_(parts_.node.clock.now() + Replication::poll_interval),
        next_(parts_.node.random.next()) {}

  /// Call it once a second.
  void tick();

 private:
  [[nodiscard]] std::vector<ClusterMember> unreached_machines(const ClusterView& view) const;
  void ask(const ClusterMember& machine);

  const Parts parts_;
  Instant ask_at_;
  std::size_t next_;  // random at first, so that workers do not all ask the same machines
};

}  // namespace p2p
