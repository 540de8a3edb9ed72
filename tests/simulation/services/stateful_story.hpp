// The story of a service with files amid random faults, drains, reboots and deployments. Afterwards its machine is off for long,
// loses its disk, and is replaced. Besides the rules of main.cpp and DataFolders:
//
// 1. Two processes never use one data folder.
// 2. A declared stateful copy waits for a coordinator and for its data. Any other copy starts, and a loss is listed as a problem.
// 3. The machine from which a copy was moved never starts it again.
#pragma once

#include "testing/cluster/history.hpp"
#include "tests/simulation/services/versions.hpp"

namespace p2p::sim {

void play_stateful_story(std::uint64_t seed, History& history, Data data);
[[nodiscard]] std::vector<std::string> stateful_story_situations(Data data);

}  // namespace p2p::sim
