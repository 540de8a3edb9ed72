// Leadership: which node may change replicated tables and give orders to other nodes, and which one does the work that
// must be done once for the cluster, such as rollouts.
//
// In network mode every coordinator may give orders, and one of them, the *writer*, also changes the tables and leads. A
// second coordinator is its *standby*. Three or more elect their writer through the ControlStore. In local mode all nodes share a state
// directory, so any of them may write; the leader is the first live coordinator or, without one, the first live node.
//
// Threads: the main loop.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "fleet/control_store.hpp"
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

  /// The ids and addresses of the coordinators, the writer first. Empty: the cluster has never had a second one.
  void use_coordinators(std::vector<std::string> ids, std::vector<std::string> addresses) {
    coordinators_ = std::move(ids);
    addresses_ = std::move(addresses);
  }
  [[nodiscard]] const std::vector<std::string>& addresses() const noexcept { return addresses_; }
  [[nodiscard]] const std::vector<std::string>& coordinators() const noexcept { return coordinators_; }
  /// The same without this node; empty unless it is one of them.
  [[nodiscard]] std::vector<std::string> other_coordinators() const;
  /// On a coordinator, before other features are installed. `store` outlives all use of this.
  void use_store(ControlStore& store) noexcept { store_ = &store; }
  [[nodiscard]] ControlStore& store() const noexcept { return *store_; }
  /// On a node that dials out: where users reach a coordinator, or empty if no hub admits them.
  void use_hub_for_users(std::string address) { hub_for_users_ = std::move(address); }
  /// This node is a coordinator that the cluster has removed, although its own table does not say so.
  void resign() noexcept { has_resigned_ = true; }
  [[nodiscard]] bool has_resigned() const noexcept { return has_resigned_; }

  [[nodiscard]] bool is_leader() const;
  /// Whether this node is a coordinator, but not the writer.
  [[nodiscard]] bool is_standby() const;
  /// `not_leader` in network mode, unless this node is the writer.
  [[nodiscard]] Result<void> check_may_write() const;
  /// The same for work on other nodes, which a standby may do too.
  [[nodiscard]] Result<void> check_may_order() const;
  /// The error that tells a client to send its request to the coordinator.
  [[nodiscard]] Error not_leader() const;

  /// The writer if it is alive in `view`, else another coordinator; null when none is.
  [[nodiscard]] const ClusterMember* coordinator_in(const ClusterView& view) const;
  /// Sends a request to the coordinator; node_unreachable, inside this call, when none is alive.
  void forward_to_leader(const PeerRoute& route, PeerMessage message, NodeDone done) const;

 private:
  [[nodiscard]] bool is_writer() const;

  Peers& peers_;
  TableSigner signer_;
  ControlStore files_;
  ControlStore* store_ = &files_;
  std::vector<std::string> coordinators_, addresses_;
  std::optional<std::string> hub_for_users_;
  bool has_resigned_ = false;
};

}  // namespace p2p
