// StatefulStarts: decides whether a deployed stateful service may start on this node. The registry asks it before every start.
// It refuses while this node's table may be outdated, and when the data that the copy had is missing.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "deploy/machine/table_confirmation.hpp"
#include "deploy/reports/fleet_view.hpp"
#include "framework/service_registry.hpp"

namespace p2p {

class StatefulStarts {
 public:
  /// Registers itself with the registry.
  StatefulStarts(DeployContext& node, DeploymentStore& table, TableConfirmation& confirmation,
                 const FleetView& fleet, const ServiceKeeper& keeper);
  StatefulStarts(const StatefulStarts&) = delete;
  StatefulStarts& operator=(const StatefulStarts&) = delete;

  /// Call it once a second.
  void tick();
  /// Adds the copies that lack their data, and those that were recently killed while they were stopping.
  void add_problems(std::vector<FeatureProblem>& all) const;

 private:
  enum class Obstacle { none, unconfirmed, elsewhere, empty };

  void admit(const std::string& folder, Instant since, const LiveService::Admitted& done);
  void look_for_data(const std::string& folder, const LiveService::Admitted& done);
  /// `empty` if that depends on the data folder.
  [[nodiscard]] Obstacle obstacle_by_table(const std::string& folder) const;
  void retry_refused();
  [[nodiscard]] bool is_worth_waiting(const std::string& folder, Instant since) const;
  void confirm_by_hand(const std::string& folder);

  DeployContext& node_;
  DeploymentStore& table_;
  TableConfirmation& confirmation_;
  const FleetView& fleet_;
  const ServiceKeeper& keeper_;
  std::set<std::string> have_run_;           // since this node's start, or confirmed by an administrator
  std::map<std::string, Obstacle> refused_;  // by folder
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
