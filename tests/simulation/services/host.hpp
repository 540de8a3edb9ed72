// Host: what runs on each node of this simulation. It wires the real `vars`, `deploy` and `leases`, the ServiceRegistry, its
// HealthChecker and the Reboot of `jobs` together, as P2PAdminSystem does.
//
// Lifetime: its Node keeps it.
#pragma once

#include <optional>

#include "deploy/deploy.hpp"
#include "framework/health_checker.hpp"
#include "hosting/service_actions.hpp"
#include "jobs/restarts/reboot.hpp"
#include "leases/leases_context.hpp"
#include "tests/simulation/services/loader.hpp"
#include "tests/simulation/services/releases.hpp"
#include "tests/simulation/services/view.hpp"
#include "vars/cluster_vars.hpp"

namespace p2p::sim {

class Host final : private NotificationSink {
 public:
  Host(World& world, Node& its_node);
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;
  ~Host();

  /// After the node has taken this object, so that the features are destroyed first.
  void install();

  [[nodiscard]] const DeployInterfaces& deploy() const { return *deploy_; }
  [[nodiscard]] DeploymentChanges& changes() const { return *changes_; }
  [[nodiscard]] CopyChanges& copy_changes() const { return *copy_changes_; }
  [[nodiscard]] DeploymentReader& reader() const { return *reader_; }
  [[nodiscard]] ClusterVars& vars() const { return *cluster_vars_; }
  [[nodiscard]] Reboot& reboot() const { return *reboot_; }
  [[nodiscard]] const NodeView& view() const { return view_; }
  void upload(const PackedVersion& packed) const;

  /// Whether it refuses calls.
  [[nodiscard]] bool is_drained() const { return is_drained_; }
  /// Whether it does, or is about to.
  [[nodiscard]] bool is_draining() const { return is_drained_ || deploy_->drain.is_moving(); }
  /// The process that gets the calls of the service, if it is ready for them; otherwise null.
  [[nodiscard]] const Process* ready_process(const std::string& service) const;
  [[nodiscard]] bool is_rolling(const std::string& service) const { return placements_->is_rolling(service); }
  [[nodiscard]] bool is_unhealthy(const std::string& service) const {
    return health_.health_of(service) == Health::unhealthy;
  }
  /// Whether the node reports that the version in the service's folder has failed, while an earlier one runs.
  [[nodiscard]] bool has_failed_update(const std::string& service) const;

  Node& node;

 private:
  [[nodiscard]] Result<void> report(const FailedWork& work) override;
  [[nodiscard]] std::vector<std::string> receivers_of(const std::string& /*runbook*/) const override {
    return {};
  }

  [[nodiscard]] Reboot::Machine reboot_hooks();
  void shut_down();
  void refuse_calls(bool is_drained);
  void stop_services(Job done);
  void tick();

  World& world_;
  Site& site_;
  bool is_drained_ = false;
  const Config config_;
  SimView view_{node, is_drained_};
  ServiceBridge bridge_;
  ServiceMetrics metrics_;
  ServiceDependencies dependencies_;
  ServiceRegistry services_;
  HealthChecker health_;
  ScriptedLoader loader_;
  ServiceActions actions_;
  ScriptedReleases releases_{world_, node};

  Provided<Variables> variables_;
  Provided<Placements> placements_;
  Provided<NotificationSink> notifications_;
  Provided<ReleaseTasks> release_tasks_;
  VarsContext for_vars_;
  DeployContext for_deploy_;
  LeasesContext for_leases_;

  std::unique_ptr<DeployInterfaces> deploy_;
  DeploymentChanges* changes_ = nullptr;
  CopyChanges* copy_changes_ = nullptr;
  DeploymentReader* reader_ = nullptr;
  ClusterVars* cluster_vars_ = nullptr;
  std::unique_ptr<Reboot> reboot_;
};

}  // namespace p2p::sim
