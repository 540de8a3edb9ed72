// CopyWatch: follows the copies of one service for the leader, and replaces them. It remembers only times, so a new leader
// counts afresh.
//
// Pure. Threads: the caller's.
#pragma once

#include <functional>
#include <map>

#include "deploy/placement.hpp"

namespace p2p {

class CopyWatch {
 public:
  static constexpr std::chrono::seconds until_known{3};  ///< for callers to learn of a new copy
  static constexpr std::chrono::seconds longest_failure{15}, longest_lease_wait{40},
      longest_dependency_wait{120}, longest_stop{60};
  using IsAllowed = std::function<bool(const std::string& node)>;

  /// Call it once a second. Returns whether the deployment has changed, and counts new copies in `fleet`.
  [[nodiscard]] bool advance(Deployment& deployment, FleetNodes& fleet, const IsAllowed& is_allowed,
                             Instant now);

 private:
  struct Held {
    Instant heard_at, since;  // since when it is up, or is not
    bool is_up = false;
    std::optional<Instant> failed_at{}, stopping_since{};
  };
  struct Pause {
    std::chrono::seconds length{0};
    Instant until{};
  };
  [[nodiscard]] CopySite::State judge(const Deployment& deployment, const FleetNode& node, Instant now);
  void wait_for_stop(const Deployment& deployment, const FleetNode& node, PlacedCopies& placed, Instant now);

  std::map<std::string, Held> held_;
  std::map<std::string, Pause> pauses_;  // of the nodes on which it could not start
};

}  // namespace p2p
