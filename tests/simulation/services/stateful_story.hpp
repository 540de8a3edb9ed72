// The seeds of `p2p_service_simulation --stateful`. One stateful service is updated, rolled back, removed, drained and rebooted
// amid faults. Then its machine loses its power, its disk, and finally the copy. Besides those of main.cpp, the rules are:
//
// 1. Two processes never use one data folder.
// 2. A copy starts only where its data is, or where an administrator has moved it. The former machine never starts it again.
// 3. A copy that had data starts with an empty folder only after the loss was accepted.
// 4. A machine that is off with the data, and a copy that lacks its data, are listed as problems.
#pragma once

#include "testing/cluster/seeds.hpp"

namespace p2p::sim {

[[nodiscard]] Simulation stateful_simulation();

}  // namespace p2p::sim
