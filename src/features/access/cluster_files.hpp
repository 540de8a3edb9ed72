// The files in which the feature `access` keeps data of the cluster, besides those that a node needs to start.
#pragma once

#include "state/cluster_file.hpp"

namespace p2p {

inline constexpr ClusterFile sso_file{.name = "sso", .holds_secrets = true, .is_handed_over = true};

}  // namespace p2p
