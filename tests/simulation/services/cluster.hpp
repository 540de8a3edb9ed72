// Cluster: three coordinators and their workers on simulated time. Elections, gossip and the transport are simulated. The
// writer's placements, rollouts, reservations and leases are decided by the real code.
#pragma once

#include <deque>
#include <random>

#include <fmt/format.h>

#include "deploy/placement/copy_placer.hpp"
#include "deploy/rollouts/failover_watch.hpp"
#include "deploy/rollouts/rollout.hpp"
#include "testing/manual_clock.hpp"
#include "tests/simulation/services/machine.hpp"

namespace p2p::sim {

/// How often each situation has occurred.
using Counts = std::map<std::string_view, std::size_t>;

class Cluster {
 public:
  static constexpr std::size_t coordinator_count = 3;

  Cluster(unsigned seed, bool is_verbose);

  /// One second, or more while nothing happens.
  void tick(Seconds step);
  /// As POST /deployments. Returns whether it was accepted.
  bool deploy(std::size_t service, char version, Value body);
  /// Replaces the writer with one that was not elected, and whose table has an outdated failover time.
  void restore(Seconds failover);
  /// None without a writer.
  [[nodiscard]] std::optional<Clearances> reserve(const std::string& from, const ReservationRequest& request);
  [[nodiscard]] Availability survey() const;
  [[nodiscard]] std::string shortfall(std::size_t service) const;
  [[nodiscard]] std::vector<std::string> paths_from(const Machine& machine) const;
  /// None if no response arrives.
  [[nodiscard]] std::optional<LeaseGrant> request_lease(const Machine& from, const std::string& via,
                                                        const std::string& holder,
                                                        const LeaseRequest& request);
  void lease_expired(const Machine& machine);

  [[nodiscard]] Instant now() const { return clock.now(); }
  [[nodiscard]] Machine& machine(const std::string& id) {
    return *std::ranges::find(machines, id, &Machine::id);
  }
  [[nodiscard]] std::size_t serving(std::size_t service) const;
  /// Whether no other copy serves and stays, for a reason that the writer has had time to learn of.
  [[nodiscard]] bool is_last_copy(const Machine& machine, std::size_t service) const;
  [[nodiscard]] bool is_calm() const { return now() - disturbed_at > 2 * CopyPlacer::max_report_age; }

  [[nodiscard]] std::size_t draw(std::size_t below) { return random_() % below; }
  [[nodiscard]] Seconds draw(Seconds least, Seconds most) {
    return least + Seconds(draw(static_cast<std::size_t>((most - least).count()) + 1));
  }
  /// Everything that changes is logged, so this also tells when to take short steps.
  template <class... Arguments>
  void log(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
    changed_at = now();
    if (is_verbose_)
      fmt::print("{:5} {}\n", (now() - began) / 1s,
                 fmt::format(format, std::forward<Arguments>(arguments)...));
  }
  void violate(int rule, const std::string& text);

  const bool has_programs;  ///< instead of other services
  const Seconds stop_time;  ///< of a program
  const bool changes_failover;
  ManualClock clock;
  const Instant began = now();
  TablePtr table = std::make_shared<DeploymentTable>();
  std::array<Defect, service_count> common_defects{};  ///< as when a database is down
  std::deque<Machine> machines;                        ///< sorted by id, the coordinators first
  FleetNodes fleet;                                    ///< as the writer sees them
  int gossip_version = 0;
  Machine* writer = nullptr;
  Instant elected_at{}, changed_at{}, disturbed_at{}, moved_at{}, frozen_until{};
  Counts counts;
  std::string violation;  ///< the first one

 private:
  struct Term {
    CopyPlacer placer;
    LeaseTable leases;
    std::array<RolloutWatch, service_count> rollouts{};
    FailoverWatch failovers{};
  };
  struct Contact {
    Instant responded_at{}, drain_agreed_at{};
    bool is_shown_drained = false;
    int report_version = -1;
  };

  void elect();
  void gossip(const Machine& machine, FleetNode& node, Contact& contact);
  void poll(Machine& machine, FleetNode& node, Contact& contact);
  void advance_rollouts();
  void check_removals(const Deployment& before);
  void commit(const Deployment& deployment);

  std::mt19937 random_;
  const bool is_verbose_;
  std::unique_ptr<Term> term_;
  std::vector<Contact> contacts_;
  Instant writer_seen_at_{}, elections_since_{};
};

}  // namespace p2p::sim
