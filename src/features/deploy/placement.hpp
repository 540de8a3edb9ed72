// place_copies: which nodes are to hold the copies of one service. It never moves a copy that may stay.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <vector>

#include "deploy/fleet.hpp"

namespace p2p {

struct CopySite {
  /// In the order in which nodes are preferred.
  enum class State {
    running,
    starting,  ///< or absent for a short time
    free,      ///< it has no copy, and can take one
    leaving,   ///< it is being drained, and may still run calls
    idle,      ///< it is drained
    deselected,
    lost,    ///< it is gone, or its copy cannot start
    vacated  ///< it has given up an exclusive copy, and its drain waits for the successor
  };
  std::string id;
  std::string folder{};  ///< sites with the same one count once; empty: not known
  State state = State::free;
  bool has_files = false, is_roaming = false;
  std::size_t load = 0;  ///< its copies of all services

  [[nodiscard]] static CopySite of(const FleetNode& node, const std::string& service, State state);
};

struct PlacedCopies {
  std::vector<std::string> holders;  ///< sorted
  Deployment::Moves moves;
};

/// A copy that has to go stays until its replacement runs, unless it is exclusive or lost. One for which there is no
/// replacement stays too, unless it is deselected.
[[nodiscard]] PlacedCopies place_copies(const Copies& copies, std::vector<CopySite> sites);

/// Whether the node's release knows copies.
[[nodiscard]] bool knows_copies(const FleetNode& node);
/// Whether it also is alive, responds and is not drained.
[[nodiscard]] bool can_take_copy(const FleetNode& node);

}  // namespace p2p
