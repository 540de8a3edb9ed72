// RestartTurns: the writer's list of the nodes that are restarting an unhealthy copy. Of each service, one node has the turn.
//
// Nothing is saved: a node repeats its claim until its copy has been checked again, and a new writer waits for that.
//
// Pure. Threads: the caller's.
#pragma once

#include <chrono>
#include <map>
#include <string>

#include "deploy/table/deployment.hpp"
#include "fleet/reservation.hpp"

namespace p2p {

class RestartTurns {
 public:
  /// How long a turn lasts unless its claim is repeated. It is also the shortest time between the restarts of two copies.
  static constexpr std::chrono::seconds claim_time{10};
  /// A service need not be deployed, so these bound what a node can make the writer remember.
  static constexpr std::size_t max_turns = 10'000, max_name_bytes = 255;

  struct Circumstances {
    bool has_settled = true;           ///< the writer has had time to learn of the running restarts
    bool is_machine_reserved = false;  ///< by a job or a drain
  };

  /// `claim` is of the kind `repair`.
  [[nodiscard]] Clearance decide(const MachineClaim& claim, const DeploymentTable& table,
                                 Circumstances circumstances, Instant now);

 private:
  struct Turn {
    std::string node;
    Instant until;
  };
  std::map<std::string, Turn> turns_;  // by service
};

}  // namespace p2p
