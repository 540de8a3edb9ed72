// The story of an administrator who tries everything that could separate a service from its data: other selectors, more copies,
// rollbacks, a removal, a drain, labels, and a rebuilt cluster. Meanwhile the machine with the data is on, off or slow.
// DataFolders judges each start. Besides that:
//
// 1. A plan that keeps the copy with its data needs no acceptance, and one that was refused for `data` runs if that is accepted.
// 2. Data that no plan could know of is listed as left behind when its machine appears.
// 3. A copy that does not state `stateful` moves for as long as it has no files. One with `stateful = false` always does.
#pragma once

#include "testing/cluster/history.hpp"
#include "tests/simulation/services/versions.hpp"

namespace p2p::sim {

void play_placement_story(std::uint64_t seed, History& history, Data data);
[[nodiscard]] std::vector<std::string> placement_story_situations(Data data);

}  // namespace p2p::sim
