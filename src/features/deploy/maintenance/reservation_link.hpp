// ReservationLink: carries claims to the writer, through another coordinator if need be, and receives them there.
//
// Threads: the main loop. Lifetime: the context outlives it.
#pragma once

#include "feature/feature.hpp"
#include "fleet/reservation.hpp"

namespace p2p {

class ReservationLink {
 public:
  using Done = std::function<void(const Clearances&)>;
  /// Decides on this node. `done` runs later.
  using Decide = std::function<void(const std::string& from, const ReservationRequest& request, Done done)>;

  ReservationLink(ClusterContext& node, Decide decide);
  /// As Maintenance::reserve.
  void send(const ReservationRequest& request, Done done);

 private:
  [[nodiscard]] std::vector<std::string> paths() const;
  void try_paths(std::vector<std::string> paths, const ReservationRequest& request, Instant give_up_at,
                 const Done& done);
  void serve(const std::string& from, const Value& body, NodeDone reply);

  ClusterContext& node_;
  const Decide decide_;
  std::string last_path_;  // that has worked
};

}  // namespace p2p
