// Maintenance: what planned work, such as a reboot, asks before it stops copies of deployed services. It tells which copies are
// ready, and reserves machines so that two jobs do not each rely on the copy that the other one stops.
//
// Threads: the main loop.
#pragma once

#include <functional>

#include "base/time/clock.hpp"
#include "fleet/availability.hpp"
#include "fleet/reservation.hpp"

namespace p2p {

class Maintenance {
 public:
  /// Whether any service is deployed.
  [[nodiscard]] virtual bool has_services() const = 0;
  /// Uses the last reports, and sends no requests. A copy whose node has not reported since `fresh_from` is `unheard`.
  [[nodiscard]] virtual Availability availability(Instant fresh_from) const = 0;
  /// Asks the nodes about their copies, which takes a few seconds if one does not respond. Without services, `done` runs
  /// inside the call.
  virtual void survey(std::move_only_function<void(const Availability&)> done) = 0;
  /// Asks the writer, and decides here if there is none. Claims lapse unless they are repeated every few
  /// seconds. `done` runs later, with a clearance for each claim.
  virtual void reserve(const ReservationRequest& request, std::function<void(const Clearances&)> done) = 0;

 protected:
  ~Maintenance() = default;
};

}  // namespace p2p
