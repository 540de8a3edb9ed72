// CopyPlacer: all that the leader decides about copies: where they run, which machines may go down, and which services have
// too few.
//
// Pure. Threads: the caller's.
#pragma once

#include "deploy/maintenance/reservations.hpp"
#include "deploy/placement/copy_survey.hpp"
#include "deploy/placement/copy_watch.hpp"

namespace p2p {

class CopyPlacer {
 public:
  /// A new leader first hears from the nodes, which may have a newer table. So does one that was frozen for as long.
  static constexpr std::chrono::seconds leader_settles{5};
  static constexpr std::chrono::seconds max_report_age{3};  ///< for a reservation
  static constexpr std::chrono::seconds longest_unready{
      45};  ///< until copies that run but are not ready are a problem

  CopyPlacer(std::string self, MayPlace may_place)
      : self_(std::move(self)), may_place_(std::move(may_place)) {}

  /// Call it once a second.
  void tick(bool is_leader, Instant now);
  [[nodiscard]] bool has_settled(Instant now) const;
  /// Call it after `tick`, once it has settled. Returns the deployments that are to change.
  [[nodiscard]] std::vector<Deployment> advance(const DeploymentTable& table, FleetNodes& fleet, Instant now);
  /// `copies`: as of the last `max_report_age`. A node that does not lead decides with a warning.
  [[nodiscard]] Clearances reserve(const std::string& from, const ReservationRequest& request,
                                   Availability copies, Instant now);
  [[nodiscard]] const Reservations& reservations() const noexcept { return reservations_; }
  /// For `status`; empty if the service has its copies.
  [[nodiscard]] std::string shortfall(const Deployment& deployment, const FleetNodes& fleet,
                                      Instant now) const;

 private:
  void explain_stuck_copies(const std::string& node, Clearance& clearance) const;
  [[nodiscard]] bool is_isolated(const FleetNodes& fleet) const;

  std::string self_;
  MayPlace may_place_;
  Reservations reservations_;
  std::map<std::string, CopyWatch> watches_;    // by service
  std::map<std::string, Instant> short_since_;  // the same
  Instant ticked_at_{};
  std::optional<Instant> leading_since_;
  bool has_advanced_ = false;  // since then
};

}  // namespace p2p
