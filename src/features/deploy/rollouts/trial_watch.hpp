// TrialWatch: decides about a version whose rollout has ended without running it anywhere, because its machines were off.
//
//  1. Version 1 runs on web-1, which is switched off.
//  2. Version 2 is deployed. The rollout is done at once, and `is_on_trial`.
//  3. web-1 returns and installs version 2. If it is ready for `healthy_for`, the trial is over.
//  4. If it fails, the rollout is stopped as if it were still running, so the next boot finds version 1 in the folder.
//
// All that must survive a restart is in the Deployment. Times are measured here, since nodes of release 1.4.0 report how long a
// copy has been healthy only while a rollout is running.
//
// Pure. Threads: the caller's.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>

#include "base/time/clock.hpp"
#include "deploy/table/fleet.hpp"

namespace p2p {

class TrialWatch {
 public:
  /// A machine that has just returned may get a version a moment before the variables that it needs.
  static constexpr std::chrono::seconds time_to_settle{3};
  static constexpr std::chrono::seconds longest_unhealthy{15}, longest_report_age{6};

  /// Whether the node's reports are needed.
  [[nodiscard]] static bool is_watched(const Deployment& deployment, const FleetNode& node);
  /// Call it once a second. Returns whether the deployment has changed.
  [[nodiscard]] bool advance(Deployment& deployment, const FleetNodes& fleet, Instant now);

 private:
  struct Copy {
    Readiness readiness = Readiness::starting;
    Instant since{};
    std::optional<Instant> failed_at{};
  };

  /// The node's part in the rollout, with its outcome so far.
  [[nodiscard]] RolloutNode judge(const Deployment& deployment, const FleetNode& node);

  std::string deployed_at_;
  std::map<std::string, Copy> copies_;  // by node id
};

}  // namespace p2p
