// The files in which the feature `jobs` keeps data of the cluster.
#pragma once

#include "state/cluster_file.hpp"

namespace p2p {

inline constexpr ClusterFile runbooks_file{.name = "runbooks", .holds_secrets = true, .is_handed_over = true};
inline constexpr ClusterFile schedules_file{
    .name = "schedules", .holds_secrets = true, .is_handed_over = true};

}  // namespace p2p
