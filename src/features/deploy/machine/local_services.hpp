// LocalServices: applies the table of deployments to this node. It tells the ServiceKeeper which version of each service is
// wanted here, and stops a copy as soon as it is no longer placed here.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "deploy/machine/boot_check.hpp"
#include "deploy/reports/fleet_view.hpp"

namespace p2p {

class LocalServices {
 public:
  LocalServices(DeployContext& node, const DeploymentStore& table, const FleetView& fleet,
                ServiceKeeper& keeper, const BootCheck& boot)
      : node_(node), table_(table), fleet_(fleet), keeper_(keeper), boot_(boot) {}

  /// Call it once a second.
  void keep();
  /// Call it in between, after a change of the table. It leaves out the services in which no rollout or placement can have changed.
  void keep_changed(const DeploymentTable& before);
  /// Adds the copies on this node that cannot reach their store, or whose files were edited.
  void add_problems(std::vector<FeatureProblem>& all) const;

 private:
  void keep_if(const std::function<bool(const Deployment&)>& is_due);
  /// An owner's version is not installed until it is certain to get its own account.
  [[nodiscard]] Wanted confined(const Deployment& deployment, Wanted wanted);
  void end_disabling(const Deployment& deployment, const Wanted& wanted);
  void stop_if_replaced(const Deployment& deployment, const Wanted& wanted);

  DeployContext& node_;
  const DeploymentStore& table_;
  const FleetView& fleet_;
  ServiceKeeper& keeper_;
  const BootCheck& boot_;
  std::set<std::string> stopped_;        // the services that `stop_if_replaced` has stopped
  std::set<std::string> left_disabled_;  // stateful copies that are no longer placed here, and still disabled
  std::map<std::string, std::string> unconfined_;  // why `confined` has failed, by service
};

}  // namespace p2p
