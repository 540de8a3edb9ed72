// The command line that all simulations of a cluster share.
//
//   PROGRAM              the first `least_seeds`, and further ones for as long as they fit into half a minute
//   PROGRAM --long       as many seeds as make 300 simulated hours
//   PROGRAM FIRST LAST   these seeds
//   PROGRAM SEED         replays one seed, and prints its history
//
// It exits with 1 if a seed has broken a promise. The first two forms also fail if one of the situations has never
// occurred, or if the first seeds give another history when they are played again.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "testing/cluster/history.hpp"

namespace p2p::sim {

struct Simulation {
  std::function<void(std::uint64_t seed, History& history)> play;
  std::vector<std::string> situations;
  /// Enough for each situation to occur.
  std::uint64_t least_seeds = 1;
};

/// `arguments` are those of `main`. Returns the exit status.
[[nodiscard]] int run_seeds(const Simulation& simulation, std::span<char*> arguments);

}  // namespace p2p::sim
