// Coordinators: what a cluster with several coordinators needs besides the roster in the access table. On every node it
// reports their state. On a coordinator it adds and removes others, and keeps in touch with them also when gossip does not, so
// that a coordinator that was replaced or removed hands over its revocations and stops.
// docs/adr/0038-a-standby-coordinator.md and docs/adr/0039-etcd-for-three-or-more-coordinators.md have the reasons.
//
// Threads:  the main loop.
// Lifetime: what `Parts` refers to outlives it.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "access/certificates/node_tls.hpp"
#include "access/coordinators/recovery_notice.hpp"
#include "access/documents/roster.hpp"
#include "access/users/access_control.hpp"
#include "etcd/etcd_store.hpp"
#include "feature/feature.hpp"
#include "feature/provided.hpp"
#include "feature/store_recovery.hpp"
#include "model/problems/problem.hpp"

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

  /// Workers do not know the state of etcd, and ask a coordinator for the `report`.
  static constexpr PeerRoute report_route{
      .verb = "GET", .pattern = "/peer/coordinators", .timeout = std::chrono::seconds(1)};

  struct Parts {
    NodeContext& node;
    const NodeTls& tls;
    AccessStore& store;
    ReplicatedTable<AccessStore>& table;
    AccessControl& control;
    Enrolment* enrolment;  ///< these two are null on a worker
    EtcdStore* etcd;
    const Provided<StoreRecovery>& stores;
    std::function<void(const std::string& why)>
        exit;  ///< stops the node, and tells systemd not to restart it
  };
  explicit Coordinators(Parts parts) : parts_(std::move(parts)) {}

  /// On a coordinator, before the node's loop runs, so that one that was replaced accepts no request.
  void ask_before_start();
  /// Call it once a second.
  void tick();
  [[nodiscard]] Result<Value> exchange(const PeerCall& call);

  /// A coordinator with the address at which it is most likely reached, also when gossip does not know it.
  [[nodiscard]] std::optional<ClusterMember> locate(const std::string& id) const;

  /// On the writer. `node_id`: empty if it is not known yet. `request`: that of the join; null while a token is issued.
  [[nodiscard]] Result<void> check_addition(const std::string& node_id, const JoinRequest* request) const;
  [[nodiscard]] Result<void> add(const AccessTable::SpentToken& use, const Endpoint& address);
  [[nodiscard]] Result<void> check_removal(const std::string& node_id) const;
  /// On the writer of three or more: lets another one take over, unless `from` names a writer that was replaced already.
  [[nodiscard]] Result<HandoverResponse> hand_over(const std::optional<std::string>& from = {});
  /// Makes this node the only coordinator. conflict while the cluster has a writer, and for a risk that is not accepted.
  void recover(const RecoveryRequest& request, AccessDone<RecoveryResponse> done,
               const Preview& preview = {});
  /// Empty unless this node has a RecoveryNotice.
  [[nodiscard]] std::string recovery_warning() const;
  [[nodiscard]] Result<RecoveryDismissal> dismiss_recovery_warning(const Preview& preview = {});

  /// The response of GET /cluster/coordinators, as far as this node knows it.
  [[nodiscard]] CoordinatorReport report() const;
  [[nodiscard]] std::vector<FeatureProblem> problems() const;
  void add_metrics(MetricsText& text) const;

 private:
  [[nodiscard]] AccessTable::Coordinator own_entry() const;
  /// The other coordinators, if this node is or was one of several.
  [[nodiscard]] std::vector<AccessTable::Coordinator> partners() const;
  [[nodiscard]] bool is_shared() const { return parts_.node.leadership.store().is_shared(); }
  [[nodiscard]] bool is_alive(const std::string& id) const;
  void ask_all(Peers& peers, std::vector<AccessTable::Coordinator> others, Job done);
  /// Sends the `index`th of this node's tables, and then the following ones.
  void ask(Peers& peers, const AccessTable::Coordinator& other, std::size_t index, Job done);
  void retire(const std::string& other, const std::vector<std::string>& lost_tables);
  void hand_over_tables(Peers& peers, const AccessTable::Coordinator& other, std::size_t index,
                        std::vector<std::string> failed, Job done);
  void update_addresses();
  [[nodiscard]] Result<void> check_recovery() const;
  [[nodiscard]] bool may_lack_writes() const { return !parts_.stores->recovery_risks().empty(); }
  [[nodiscard]] Result<void> mark_recovery(bool pauses_schedules);
  [[nodiscard]] Result<void> take_over(AccessTable& table) const;
  [[nodiscard]] Result<RecoveryResponse> preview_recovery(bool pauses_schedules,
                                                          Differences& differences) const;
  void replace_others(const RecoveryRequest& request, AccessDone<RecoveryResponse> done,
                      const Preview& preview);
  [[nodiscard]] std::vector<std::string> voters() const;
  [[nodiscard]] bool has_majority() const;
  [[nodiscard]] std::optional<QuorumReport> quorum() const;
  [[nodiscard]] std::vector<FeatureProblem> problems_of_group() const;

  Parts parts_;
  RecoveryNotice recovery_{parts_.node.state};
  Instant ask_at_{}, hand_over_at_{};
  std::string with_majority_;  // a coordinator that had one when it was last asked
  bool is_asking_ = false, has_started_ = false, has_retired_ = false;
};

/// `coordinators` is null in local mode.
void add_coordinator_routes(NodeContext& node, Coordinators* coordinators);

}  // namespace p2p
