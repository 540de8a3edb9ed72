// ReservationServer: answers planned work that is about to stop copies. It surveys which copies are ready, and sends claims
// to the writer. On the writer it collects the claims in rounds, and lets Reservations decide each of them.
// The restart of an unhealthy copy needs no reports, so RestartTurns decides it at once.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <functional>
#include <list>
#include <string>

#include "deploy/maintenance/reservation_link.hpp"
#include "deploy/maintenance/restart_turns.hpp"
#include "deploy/placement/copy_scheduler.hpp"
#include "feature/maintenance.hpp"

namespace p2p {

class ReservationServer final : public Maintenance {
 public:
  /// Registers its routes.
  ReservationServer(DeployContext& node, DeploymentStore& table, FleetView& fleet, CopyScheduler& scheduler)
      : node_(node), table_(table), fleet_(fleet), scheduler_(scheduler) {}
  ReservationServer(const ReservationServer&) = delete;
  ReservationServer& operator=(const ReservationServer&) = delete;

  [[nodiscard]] bool has_services() const override;
  [[nodiscard]] Availability availability(Instant fresh_from) const override;
  void survey(std::move_only_function<void(const Availability&)> done) override;
  void reserve(const ReservationRequest& request, std::function<void(const Clearances&)> done) override {
    link_.send(request, std::move(done));
  }

 private:
  struct OpenClaims {
    std::string from;
    ReservationRequest request;
    ReservationLink::Done done;
  };

  void decide_claims(const std::string& from, const ReservationRequest& request, ReservationLink::Done done);
  [[nodiscard]] Clearance decide_repair(const MachineClaim& claim);
  void begin_claim_round();
  void end_claim_round(std::size_t count);
  [[nodiscard]] Availability reported_copies(Instant fresh_from) const;

  DeployContext& node_;
  DeploymentStore& table_;
  FleetView& fleet_;
  CopyScheduler& scheduler_;
  ReservationLink link_{node_, std::bind_front(&ReservationServer::decide_claims, this)};
  std::list<OpenClaims> open_claims_;  // a round is under way unless it is empty
  RestartTurns restart_turns_;
};

}  // namespace p2p
