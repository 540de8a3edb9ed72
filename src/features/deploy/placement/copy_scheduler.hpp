// CopyScheduler: keeps the wanted number of copies of each service. On the leader it polls the nodes that hold copies, lets
// CopyPlacer decide which copies to replace, and saves the new placements.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "deploy/placement/copy_placer.hpp"
#include "deploy/reports/fleet_view.hpp"

namespace p2p {

class CopyScheduler {
 public:
  CopyScheduler(DeployContext& node, DeploymentStore& table, FleetView& fleet)
      : node_(node), table_(table), fleet_(fleet) {}
  CopyScheduler(const CopyScheduler&) = delete;
  CopyScheduler& operator=(const CopyScheduler&) = delete;

  /// Call it once a second.
  void tick();
  /// Whether the rules with which the copies were deployed allow that node.
  [[nodiscard]] bool may_place(const Deployment& deployment, const std::string& node) const;
  /// It also holds the reservations, since placement avoids the machines that are about to go down.
  [[nodiscard]] CopyPlacer& placer() noexcept { return placer_; }
  /// On the leader, adds the services that lack copies, and those that no node may get.
  void add_problems(std::vector<FeatureProblem>& all) const;

 private:
  void replace_copies(FleetNodes& nodes, Instant now);

  DeployContext& node_;
  DeploymentStore& table_;
  FleetView& fleet_;
  CopyPlacer placer_{node_.facts.node_id, std::bind_front(&CopyScheduler::may_place, this)};
};

}  // namespace p2p
