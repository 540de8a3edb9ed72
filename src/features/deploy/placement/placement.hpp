// place_copies: which nodes are to hold the copies of one service. It never moves a copy that may stay.
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "deploy/table/fleet.hpp"

namespace p2p {

struct CopySite {
  /// In the order in which nodes are preferred.
  enum class State {
    running,   ///< its copy is ready
    settling,  ///< the same, but callers may not know it yet, or a job is restarting the machine
    starting,
    absent,    ///< for a short time
    unready,   ///< its copy is unhealthy or disabled, and stays
    stopping,  ///< its node may have stopped the copy already
    free,      ///< it has no copy, and can take one
    leaving,   ///< it is being drained, and may still run calls
    idle,      ///< it is drained
    vacated,   ///< it has given up an exclusive copy, and its drain waits for the successor
    ailing,    ///< its copy runs without being ready, and gives way to a ready one
    deselected,
    failed,   ///< its copy does not work
    avoided,  ///< it is free, but the service has failed there
    lost      ///< it is gone
  };
  std::string id;
  std::string folder{};  ///< sites with the same one count once; empty: not known
  State state = State::free;
  bool is_ready = false;
  bool is_pinned = false;       ///< its copy stays with its data, whatever its state
  bool is_replacement = false;  ///< another copy waits until this one is ready
  bool has_files = false, is_roaming = false, is_claimed = false, is_coordinator = false;
  std::size_t missing_vars = 0;
  std::size_t load = 0;                ///< its copies of all services
  std::optional<Instant> failed_at{};  ///< when the service last failed there

  [[nodiscard]] static CopySite of(const FleetNode& node, const std::string& service, State state);
  [[nodiscard]] bool is_drained() const noexcept {
    return state >= State::leaving && state <= State::vacated;
  }
};

struct PlacedCopies {
  std::vector<std::string> holders;  ///< sorted
  Deployment::Moves moves;
};

/// A copy that has to go stays until its replacement is ready, unless it is exclusive, failed or lost. One for which there is
/// no replacement stays too, unless it is deselected.
[[nodiscard]] PlacedCopies place_copies(const Copies& copies, std::vector<CopySite> sites);

/// Whether the node is alive, responds and is not drained.
[[nodiscard]] bool can_take_copy(const FleetNode& node);

}  // namespace p2p
