// The files in which the feature `events` keeps data of the cluster.
#pragma once

#include "state/cluster_file.hpp"

namespace p2p {

inline constexpr ClusterFile known_services_file{.name = "known-services",
                                                 .holds_secrets = false,
                                                 .is_handed_over = false,
                                                 .is_backed_up = true,
                                                 .is_per_node = true};

}  // namespace p2p
