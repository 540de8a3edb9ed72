// The files in which the feature `vars` keeps data of the cluster.
#pragma once

#include "state/cluster_file.hpp"

namespace p2p {

inline constexpr ClusterFile vars_file{.name = "vars", .holds_secrets = true, .is_handed_over = true};
inline constexpr ClusterFile own_vars_file{
    .name = "own-vars", .holds_secrets = true, .is_handed_over = false, .is_per_node = true};

}  // namespace p2p
