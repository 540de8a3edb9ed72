// The simulation of services that write files. Its seeds take turns among stateful_story.hpp and placement_story.hpp, each for a
// service with `stateful = true` and for one that does not state it. data_folders.hpp has the rule that all of them share.
#pragma once

#include "testing/cluster/seeds.hpp"

namespace p2p::sim {

[[nodiscard]] Simulation data_simulation();

}  // namespace p2p::sim
