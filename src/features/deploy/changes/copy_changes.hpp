// CopyChanges: accepts the loss of a copy's data, and moves a stateful copy, at an administrator's request. Each is one change
// of the table, without a rollout.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it. `done` may run inside the call that gets it.
#pragma once

#include "deploy/packages/package_replicas.hpp"
#include "deploy/plans/stateful_plan.hpp"
#include "deploy/reports/fleet_view.hpp"
#include "deploy/routes/deployment_responses.hpp"

namespace p2p {

struct AcceptedLoss {
  std::string node{};
  bool is_dry_run = false;
  static const DocumentType document;
};

struct CopyMoveRequest {
  std::string node{}, from{};
  bool is_dry_run = false, after_restore = false;
  static const DocumentType document;
};

class CopyChanges {
 public:
  using Done = std::move_only_function<void(Result<DeploymentPage>)>;

  /// Registers its routes.
  CopyChanges(DeployContext& node, DeploymentStore& table, FleetView& fleet, PackageReplicas& replicas);

  void accept_loss(const std::string& service, const AcceptedLoss& request, const Caller& by, Done done);
  void move(const std::string& service, const CopyMoveRequest& request, const Caller& by, Done done);

 private:
  using Plan = std::function<Result<CopyChange>(const Deployment& current, const FleetNodes& nodes)>;

  /// Has the nodes look at their data folders, and then applies the plan.
  void change(const std::string& service, bool is_dry_run, const Caller& by, Plan plan, Done done);
  [[nodiscard]] Result<DeploymentPage> apply(const std::string& service, bool is_dry_run, const Plan& plan);

  DeployContext& node_;
  DeploymentStore& table_;
  FleetView& fleet_;
  PackageReplicas& replicas_;
};

}  // namespace p2p
