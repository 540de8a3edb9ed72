// The files in which the feature `control` keeps data of the cluster.
#pragma once

#include "state/cluster_file.hpp"

namespace p2p {

/// A restore would bring back problems that have ended.
inline constexpr ClusterFile raised_problems_file{.name = "raised-problems",
                                                  .holds_secrets = false,
                                                  .is_handed_over = false,
                                                  .is_backed_up = false,
                                                  .is_per_node = true};

}  // namespace p2p
