// The metric p2p_cluster_problems, with which alerts see the list of problems that `status` shows. Coordinators export it.
//
// Reading the list is a call on every node, so it is read only after /metrics was, and each scrape shows the list as
// of the one before.
#pragma once

#include "feature/feature.hpp"

namespace p2p {

[[nodiscard]] Installed install_problem_metrics(NodeContext& node);

}  // namespace p2p
