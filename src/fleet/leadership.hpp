// Leadership: which node may change replicated tables and give orders to other nodes, and which one does the work that
// must be done once for the cluster, such as rollouts.
//
// In network mode both are the coordinator, which signs with the key of the CA. In local mode all nodes share a state
// directory, so any of them may write; the leader is the first live coordinator or, without one, the first live node.
//
// Threads: the main loop.
#pragma once

#include <string>

#include "fleet/peers.hpp"
#include "fleet/table_signer.hpp"

namespace p2p {

class Leadership {
 public:
  /// Begins in local mode.
  explicit Leadership(Peers& peers) : peers_(peers) {}

  /// Switches to network mode. Called before other features are installed.
  void use_signer(const TableSigner& signer) { signer_ = signer; }
  [[nodiscard]] const TableSigner& signer() const noexcept { return signer_; }
  [[nodiscard]] bool is_networked() const noexcept { return signer_.ca_certificate != nullptr; }

  [[nodiscard]] bool is_leader() const;
  /// `not_leader` on a worker in network mode.
  [[nodiscard]] Result<void> check_may_write() const;
  /// The error that tells a client to send its request to the coordinator.
  [[nodiscard]] Error not_leader() const;

  /// Null when no coordinator in `view` is alive.
  [[nodiscard]] static const ClusterMember* coordinator_in(const ClusterView& view);
  /// Sends a request to the coordinator; node_unreachable, inside this call, when none is alive.
  void forward_to_leader(const PeerRoute& route, PeerMessage message, NodeDone done) const;

 private:
  Peers& peers_;
  TableSigner signer_;
};

}  // namespace p2p
