// The problems that follow from a machine's facts: nearly full disks and failed units.
//
// Pure. Threads: any.
#pragma once

#include <vector>

#include "facts/machine_facts.hpp"
#include "feature/feature.hpp"

namespace p2p {

[[nodiscard]] std::vector<FeatureProblem> problems_in_facts(const MachineFacts& facts);

}  // namespace p2p
