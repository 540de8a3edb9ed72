// Coordinators: what a cluster with a standby coordinator needs besides the roster in the access table. On every node it
// reports the state of the coordinators. On a coordinator it keeps in touch with the other one, also when gossip does not, so
// that a coordinator that was replaced or removed hands over its revocations and stops.
// docs/adr/0038-a-standby-coordinator.md has the reasons.
//
// Threads:  the main loop.
// Lifetime: what `Parts` refers to outlives it.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "access/access_control.hpp"
#include "access/node_tls.hpp"
#include "feature/feature.hpp"

namespace p2p {

class Coordinators {
 public:
  /// The request has the caller's access table, and the response has the receiver's or says that the caller was removed.
  static constexpr PeerRoute route{.verb = "POST",
                                   .pattern = "/peer/coordinators",
                                   .scope = "admin:access",
                                   .accepts_returning = true,
                                   .accepts_removed_coordinator = true,
                                   .max_request = 2 * AccessTable::max_bytes,
                                   .max_response = 2 * AccessTable::max_bytes,
                                   .timeout = std::chrono::seconds(3)};

  struct Parts {
    NodeContext& node;
    const NodeTls& tls;
    AccessStore& store;
    ReplicatedTable<AccessStore>& table;
    AccessControl& control;
    std::function<void(const std::string& why)>
        exit;  ///< stops the node, and tells systemd not to restart it
  };
  explicit Coordinators(Parts parts) : parts_(std::move(parts)) {}

  /// On a coordinator, before the node's loop runs, so that one that was replaced accepts no request.
  void ask_before_start();
  /// Call it once a second.
  void tick();
  [[nodiscard]] Result<Value> exchange(const PeerCall& call);

  /// On the writer. `node_id`: empty if it is not known yet.
  [[nodiscard]] Result<void> check_standby(const std::string& node_id) const;
  [[nodiscard]] Result<void> add_standby(const AccessTable::SpentToken& use, const Endpoint& address);
  /// On the standby: makes it the writer. conflict while the writer runs.
  void recover(NodeDone done);

  /// The response of GET /cluster/coordinators.
  [[nodiscard]] Value report() const;
  [[nodiscard]] std::vector<std::string> problems() const;
  void add_metrics(MetricsText& text) const;

 private:
  [[nodiscard]] AccessTable::Coordinator own_entry() const;
  /// The other coordinator, if this node is or was one of two.
  [[nodiscard]] std::optional<AccessTable::Coordinator> partner() const;
  [[nodiscard]] bool is_alive(const std::string& id) const;
  /// Sends the `index`th of this node's tables, and then the following ones.
  void ask(Peers& peers, const AccessTable::Coordinator& other, std::size_t index, Job done);
  void retire(const std::string& other);
  void update_addresses();

  Parts parts_;
  Instant ask_at_{};
  bool is_asking_ = false, has_started_ = false;
};

/// `coordinators` is null in local mode.
void add_coordinator_routes(NodeContext& node, Coordinators* coordinators);

}  // namespace p2p
