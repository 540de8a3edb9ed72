// UnhealthyRestarts: restarts the copies on this node that stay unhealthy, if their service.toml has
// restart.if_unhealthy_for. A RestartTimer says when a copy is due, and the writer gives it a turn (restart_turns.hpp).
// Without a writer, nothing is restarted.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "deploy/maintenance/drainer.hpp"
#include "deploy/maintenance/restart_timer.hpp"

namespace p2p {

struct ServiceSlot;

class UnhealthyRestarts {
 public:
  UnhealthyRestarts(DeployContext& node, const DeploymentStore& table, const Drainer& drainer,
                    Maintenance& maintenance)
      : node_(node), table_(table), drainer_(drainer), maintenance_(maintenance) {}

  /// Call it once a second.
  void tick();

 private:
  struct Watch {
    RestartTimer timer;
    bool is_asking = false;
    Instant next_request{};
    std::string obstacle;                        // to a restart that is due
    std::optional<std::string> restarted_offer;  // ServiceSlot::offered_content, until the restart has ended
  };

  void follow(const ServiceSlot& slot, Watch& watch);
  void observe(const ServiceSlot& slot, Watch& watch) const;
  [[nodiscard]] std::string local_obstacle(const ServiceSlot& slot) const;
  void claim_turn(const std::string& folder, Watch& watch);
  void take_clearance(const std::string& folder, const Clearance& clearance);
  void restart(const ServiceSlot& slot, Watch& watch);
  void note_obstacle(const ServiceSlot& slot, Watch& watch, const std::string& obstacle);
  [[nodiscard]] static std::string remark_of(const Watch& watch);

  DeployContext& node_;
  const DeploymentStore& table_;
  const Drainer& drainer_;
  Maintenance& maintenance_;
  std::map<std::string, Watch> watches_;  // by folder
};

}  // namespace p2p
