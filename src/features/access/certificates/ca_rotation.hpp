// CaRotation: replaces the CA of the cluster while it runs.
//
// `begin` puts a new CA beside the old one in the access table. Every node then trusts both, and renews its certificate with the new
// one; logins save both when they next get a token. `finish` drops the old CA, which cuts off whatever has not moved.
// docs/adr/0040-replacing-the-ca.md has the reasons.
//
// Threads:  the main loop.
// Lifetime: what `Parts` refers to outlives it.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "access/certificates/node_tls.hpp"
#include "access/documents/ca.hpp"
#include "access/users/access_control.hpp"
#include "feature/feature.hpp"
#include "model/problems/problem.hpp"

namespace p2p {

class CaRotation {
 public:
  static constexpr PeerRoute key_route{.verb = "GET", .pattern = "/peer/ca-key", .scope = "admin:access"};

  struct Parts {
    NodeContext& node;
    NodeTls& tls;
    AccessStore& store;
    ReplicatedTable<AccessStore>& table;
    AccessControl& control;
    InventorySync& inventory;
    Enrolment* enrolment;           ///< null on a worker
    std::function<void()> use_tls;  ///< makes new connections use NodeTls::server
  };
  explicit CaRotation(Parts parts) : parts_(std::move(parts)) {}

  /// Makes this node trust the CAs of the access table. Call it when that has changed.
  void follow();
  /// Call it once a second.
  void tick();
  /// For `key_route`: the key of the new CA, for another coordinator.
  [[nodiscard]] Result<Value> send_key(const PeerCall& call) const;
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

  // On the writer.

  void begin(AccessDone<CaStatus> done, const Preview& preview = {});
  /// The response of GET /admin/ca.
  [[nodiscard]] CaStatus status() const;
  /// conflict unless `request` names all that it cuts off.
  void finish(const CaFinishRequest& request, AccessDone<CaStatus> done, const Preview& preview = {});
  /// The machine with the login key in `request` has saved the new CA.
  [[nodiscard]] Result<CaMoveResponse> mark_moved(const Caller& user, const CaMoveRequest& request);

 private:
  [[nodiscard]] CaStatus status_after(Confirmations confirmations) const;
  void fetch_key();
  void add_ca(AccessDone<CaStatus> done);
  [[nodiscard]] Result<void> check_beginning() const;
  [[nodiscard]] Result<void> check_end(const CaFinishRequest& request) const;
  [[nodiscard]] std::vector<Unmoved> unmoved() const;

  Parts parts_;
  std::string followed_;  // the certificates of the table that this node has last acted on
  std::string problem_;
  std::size_t key_requests_ = 0;
  bool is_fetching_ = false, is_changing_ = false;
};

/// `rotation` is null in local mode.
void add_ca_routes(NodeContext& node, CaRotation* rotation);

}  // namespace p2p
