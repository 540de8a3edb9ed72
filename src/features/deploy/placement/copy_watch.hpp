// CopyWatch: follows the copies of one service for the leader, and replaces them. What it remembers is not saved, so a new
// leader counts afresh. docs/reference/deployments.md lists what moves a copy.
//
// Pure. Threads: the caller's.
#pragma once

#include <functional>
#include <map>

#include "deploy/placement/placement.hpp"

namespace p2p {

class CopyWatch {
 public:
  static constexpr std::chrono::seconds until_known{3};  ///< for callers to learn of a new copy
  static constexpr std::chrono::seconds longest_failure{15}, longest_lease_wait{40}, longest_store_loss{30},
      longest_dependency_wait{120}, longest_stop{60};
  /// How long a node on which the service has failed is avoided. If the cause lies outside the cluster, a shorter time would
  /// move the copy in circles.
  static constexpr std::chrono::seconds long_avoidance{900};
  /// It applies instead while a ready copy on a drained node shows that the service can work.
  static constexpr std::chrono::seconds short_avoidance{60};
  using IsAllowed = std::function<bool(const std::string& node)>;

  CopyWatch() = default;
  /// A short failover time counts from `polled_since`, which may be before the first call of `advance`.
  explicit CopyWatch(Instant polled_since) : polled_since_(polled_since) {}

  /// Call it once a second. Returns the deployment if it has changed, and counts new copies in `fleet`.
  [[nodiscard]] std::optional<Deployment> advance(const Deployment& deployment, FleetNodes& fleet,
                                                  const IsAllowed& is_allowed, Instant now);
  /// "web-2 (it is unhealthy)", if the copy on that drained node cannot move for such reasons.
  [[nodiscard]] std::string failed_replacements(const std::string& node) const;

 private:
  using State = CopySite::State;
  using Sites = std::vector<CopySite>;
  struct Held {
    Instant heard_at;  // when its node last reported
    Instant since;     // when it got this readiness
    Readiness readiness = Readiness::starting;
    bool is_untried = false;  // this object has placed it, and it has not run yet
    std::optional<Instant> down_since{}, failed_at{}, stopping_since{};
    std::int64_t fetch_progress = 0;
  };
  /// What is remembered for as long as some node that holds a copy is being drained.
  struct Move {
    Instant since;
    bool was_ready = true;
    Deployment::Moves outcomes{};
    std::map<std::string, std::string> failures{};  // why, by node
  };

  [[nodiscard]] State judge(const Deployment& deployment, const FleetNode& node, const FleetNodes& fleet,
                            Instant now);
  [[nodiscard]] Held& note_contact(const Copies& copies, const FleetNode& node, Instant now);
  [[nodiscard]] static State judge_silent(const Copies& copies, const FleetNode& node, Held& held,
                                          Instant now);
  [[nodiscard]] static bool note_report(const Deployment& deployment, const FleetNode& node, Held& held,
                                        Instant now);
  [[nodiscard]] std::optional<State> judge_withdrawn(const Deployment& deployment, const FleetNode& node,
                                                     const Held& held) const;
  [[nodiscard]] static State judge_ready(const FleetNode& node, const Held& held, Instant now);
  [[nodiscard]] static State judge_running(const Copies& copies, const Held& held, Instant now);
  [[nodiscard]] static State judge_start(const Deployment& deployment, const FleetNode& node,
                                         const FleetNodes& fleet, Held& held, Instant now);
  [[nodiscard]] Sites held_sites(const Deployment& deployment, const std::vector<std::string>& holders,
                                 const FleetNodes& fleet, Instant now);
  void follow_move(const Sites& sites, Instant now);
  void judge_replacements(const Deployment& deployment, Sites& sites, Instant now) const;
  void add_vacant_sites(const Deployment& deployment, const FleetNodes& fleet, const IsAllowed& is_allowed,
                        Sites& sites, Instant now) const;
  void note_failures(const Sites& sites, const PlacedCopies& placed, Instant now);
  void note_outcomes(const Deployment& deployment, const FleetNodes& fleet, const Sites& sites,
                     const PlacedCopies& placed);
  void wait_for_stop(const Deployment& deployment, const FleetNode& node, PlacedCopies& placed, Instant now);
  [[nodiscard]] Deployment with_holders(Deployment deployment, PlacedCopies placed, FleetNodes& fleet,
                                        Instant now);

  std::map<std::string, Held> held_;
  std::map<std::string, Instant> failures_;  // by node
  std::optional<Move> move_;
  std::optional<Instant> polled_since_;
  std::string deployed_at_;
};

}  // namespace p2p
