// DeploymentChanges: deploys, rolls back and removes services at a user's request. Each change asks the nodes for their state,
// makes a plan (plans/), checks it and the user's rights, and commits it to the table. RolloutRunner continues from there.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it. `done` may run inside the call that gets it.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "deploy/changes/owner_checks.hpp"
#include "deploy/maintenance/reservations.hpp"
#include "deploy/packages/package_replicas.hpp"
#include "deploy/reports/fleet_view.hpp"
#include "deploy/reports/own_reports.hpp"
#include "deploy/routes/deployment_responses.hpp"

namespace p2p {

class DeploymentChanges {
 public:
  using Done = std::move_only_function<void(Result<DeploymentPage>)>;

  DeploymentChanges(DeployContext& node, DeploymentStore& table, FleetView& fleet, OwnReports& own_reports,
                    PackageReplicas& replicas, const Reservations& reservations)
      : node_(node),
        table_(table),
        fleet_(fleet),
        own_reports_(own_reports),
        replicas_(replicas),
        reservations_(reservations) {}

  /// On a node that may not make changes, these fail with the address of the coordinator. A dry run returns the
  /// deployment as it would be.
  void deploy(const DeploymentRequest& wanted, const std::string& if_match, const Caller& by, Done done);
  void roll_back(const std::string& service, const DeploymentRollback& request, const Caller& by, Done done);
  void remove(const std::string& service, bool is_dry_run, const std::string& if_match, const Caller& by,
              Done done);

 private:
  /// The service's next entry in the table; `current` is null when it has none.
  using Plan = std::function<Result<Deployment>(const Deployment* current)>;
  struct Remarks {
    std::vector<std::string> warnings, notes;
  };

  void plan_and_start(const DeploymentRequest& request, const OfferedVersion& version,
                      const std::string& if_match, const Caller& by, Done done);
  /// Wraps `done`, so that its page names the machines on which the package lacks one of these variables.
  [[nodiscard]] Done checking_variables(std::string package, std::vector<std::string> names, Done done);
  /// The same for the page's own package, whose settings it reads first.
  [[nodiscard]] Done checking_variables(Done done);
  /// Stores what `plan` makes, unless it is a dry run, and returns its page. `request` is that of a deployment, or else empty.
  [[nodiscard]] Result<DeploymentPage> change(const std::string& service, const FleetNodes& nodes,
                                              bool is_dry_run, const Caller& by, const Plan& plan,
                                              const OfferedVersion& version = {},
                                              const DeploymentRequest& request = {});
  /// Reads the version that `plan` brings, if the user may need that to be admitted as an owner.
  void read_offered(const std::string& service, const Caller& by, const Plan& plan,
                    std::move_only_function<void(const OfferedVersion&)> done);
  /// Checks that the cluster can run the deployment, and returns what the user should know.
  [[nodiscard]] Result<Remarks> review(const Deployment& planned, const DeploymentRequest& request,
                                       const FleetNodes& nodes, bool is_dry_run);
  [[nodiscard]] std::vector<std::string> warn_of_copies(const Deployment& next,
                                                        const FleetNodes& nodes) const;

  DeployContext& node_;
  DeploymentStore& table_;
  FleetView& fleet_;
  OwnReports& own_reports_;
  PackageReplicas& replicas_;
  const Reservations& reservations_;
};

}  // namespace p2p
