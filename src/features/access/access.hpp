// The feature `access` decides who may use the cluster: it issues tokens, and in network mode it keeps the users, lets
// machines join, and maintains the inventory and the certificates.
//
// Unlike other features it has an interface for the node, because gossip and the links depend on it. It is installed first.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "access/access_context.hpp"
#include "access/certificates/ca_rotation.hpp"
#include "access/certificates/certificate_files.hpp"
#include "access/certificates/certificate_renewal.hpp"
#include "access/coordinators/coordinators.hpp"
#include "access/joining/cluster_search.hpp"
#include "access/sso/single_sign_on.hpp"
#include "access/sso/sso_logins.hpp"
#include "access/tokens/peer_identity.hpp"
#include "access/users/access_control.hpp"
#include "etcd/etcd_store.hpp"
#include "feature/machine_inventory.hpp"
#include "model/rights.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {

class AccessFeature final : public Feature, public MachineInventory {
 public:
  /// What the node does with the results, on all of its loops.
  struct Hooks {
    std::function<void(const TlsServerPtr& server)> use_tls;
    std::function<void(const AccessTablePtr& table)> use_table;
    std::function<void(const Endpoint& at)> join;  ///< joins gossip there
    /// Each loop needs a key ring of its own.
    std::function<Result<void>(const std::function<Result<KeyRing>()>& make_ring)> use_token_keys;
    std::function<void(const std::string& why)> exit;  ///< as in Coordinators::Parts
    std::function<void(bool is_held)> hold_requests;   ///< as in AccessSync::Hooks
  };

  [[nodiscard]] static Result<std::unique_ptr<AccessFeature>> install(AccessContext& node, Loop& loop,
                                                                      Authenticator& authenticator,
                                                                      bool is_networked, Hooks hooks);
  AccessFeature(AccessContext& node, Loop& loop, Authenticator& authenticator, Hooks hooks)
      : node_(node), loop_(loop), authenticator_(authenticator), hooks_(std::move(hooks)) {}

  /// Applies the keys and the access table, once gossip and all loops have been created. On a coordinator it first waits
  /// for the tables of the other machines.
  void activate(const ClusterKeys& keys);
  /// Saves the inventory, after the loop has ended.
  void save();

  [[nodiscard]] PeerIdentity& identity() noexcept { return *identity_; }
  /// Null in local mode.
  [[nodiscard]] AccessTablePtr table() const { return store_ ? store_->table() : nullptr; }
  /// Null in local mode.
  [[nodiscard]] const NodeTls* tls() const { return tls_ ? &*tls_ : nullptr; }
  /// In network mode: changes the table. `done` gets the confirmations of the other nodes.
  void change_table(const AccessStore::Edit& edit, Replication::Confirmed done);
  /// On a coordinator that is not the writer: the addresses of the others, at which it joins gossip.
  [[nodiscard]] std::vector<std::string> coordinator_seeds() const;
  /// The rules of `table`, for the main loop.
  [[nodiscard]] std::shared_ptr<const Rights> rights(const AccessTable& table) const;
  /// The same for the other loops, which see a change of labels up to a second later.
  [[nodiscard]] std::shared_ptr<const Rights> rights_for_side_loops(const AccessTable& table) const;
  /// Inventory::retired; empty in local mode.
  [[nodiscard]] Array retired_machines() const {
    return inventory_ ? inventory_->inventory().retired() : Array();
  }
  /// When the certificates of this node end; null in local mode.
  [[nodiscard]] Value certificates() const;
  /// What an administrator types next, until someone has logged in. It contains secrets.
  [[nodiscard]] std::string introduction();

  void tick() override;
  void cluster_changed(const ClusterViewPtr& view, std::span<const std::string_view> events) override;
  void config_changed() override;
  void add_metrics(MetricsText& text) const override;
  [[nodiscard]] std::vector<FeatureProblem> problems() const override;
  [[nodiscard]] std::vector<LeftBehind> left_by(const std::string& user) const override;
  void begin_stop() override;
  void finish(Job done) override;

  void forget_machine(std::string id, std::move_only_function<void(Result<void>)> done) override;
  [[nodiscard]] std::optional<ClusterMember> unlisted_machine(const std::string& id) const override;
  [[nodiscard]] std::vector<std::string> hub_ids() const override;
  [[nodiscard]] std::string browser_address(std::string_view requested) const override;
  [[nodiscard]] bool has_all_machines() const override {
    return !inventory_ || inventory_->has_been_current();
  }
  void refresh_labels(const std::function<void(bool is_current)>& done) override;

 private:
  [[nodiscard]] Result<void> open_network();
  [[nodiscard]] Result<void> open_inventory();
  [[nodiscard]] Result<void> open_enrolment();
  [[nodiscard]] Result<void> open_table();
  [[nodiscard]] Result<void> check_own_name() const;
  void make_control();
  void apply_table();
  void expire_rules();
  void add_routes();
  void find_addresses(AccessSync::Found found);
  void start_certificate_files();
  [[nodiscard]] Enrolment* enrolment() { return enrolment_ ? &*enrolment_ : nullptr; }

  // access_sharing.cpp
  void open_shared_store();
  void add_shared_documents();
  void use_roster();
  [[nodiscard]] Result<void> begin_writing();
  [[nodiscard]] Result<void> adopt_table(std::string_view document);
  [[nodiscard]] Result<void> use_signing_key(const Secret& seed);
  [[nodiscard]] Result<void> adopt_signing_key(std::string_view seed);
  [[nodiscard]] EtcdStore* etcd() { return etcd_ ? &*etcd_ : nullptr; }

  AccessContext& node_;
  Loop& loop_;
  Authenticator& authenticator_;
  const Hooks hooks_;
  std::optional<PeerIdentity> identity_;
  // Only in network mode.
  std::optional<NodeTls> tls_;
  std::optional<EtcdStore> etcd_;  // only on a coordinator
  std::optional<InventorySync> inventory_;
  std::optional<Enrolment> enrolment_;  // only on the coordinator
  std::unique_ptr<AccessStore> store_;
  std::optional<AccessSync> sync_;
  std::optional<AccessControl> control_;
  std::optional<Coordinators> coordinators_;
  std::optional<CaRotation> rotation_;
  std::optional<CertificateRenewal> renewal_;
  std::optional<ClusterSearch> search_;  // only on a worker that takes part in gossip
  std::optional<CertificateFiles> certificate_files_;
  std::optional<SingleSignOn> sso_;  // also in local mode, where it only has routes
  std::optional<SsoLogins> sso_logins_;
  Instant drop_expired_at_{}, prune_rules_at_{};
  std::vector<std::string> expired_rules_;  // in the table, but not in force
  struct SharedMachines {
    std::mutex mutex;
    ClusterViewPtr view;
  };
  const std::shared_ptr<SharedMachines> shared_machines_ = std::make_shared<SharedMachines>();
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

// The pointers are null in local mode, and `enrolment` also on a worker.
[[nodiscard]] std::vector<Route> token_routes(AccessControl* access);
[[nodiscard]] std::vector<Route> session_routes(const AccessContext& node, AccessControl* access);
[[nodiscard]] std::vector<Route> access_routes(const AccessContext& node, AccessControl* control);
[[nodiscard]] std::vector<Route> user_routes(const AccessContext& node, const AccessFeature& access,
                                             AccessControl* control);
[[nodiscard]] std::vector<Route> sso_routes(AccessControl* control, SingleSignOn& sso, SsoLogins& logins);
[[nodiscard]] std::vector<Route> removal_routes(const AccessContext& node, AccessControl* control);
void add_enrolment_routes(AccessContext& node, Enrolment* enrolment, InventorySync* inventory);
/// The error of a request about users in local mode.
[[nodiscard]] Error no_users();

}  // namespace p2p
