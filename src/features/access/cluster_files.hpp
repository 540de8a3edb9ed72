// The files in which the feature `access` keeps data of the cluster, besides those that a node needs to start.
#pragma once

#include "state/cluster_file.hpp"

namespace p2p {

inline constexpr ClusterFile sso_file{.name = "sso", .holds_secrets = true, .is_handed_over = true};
/// A restore would reopen sessions that have ended.
inline constexpr ClusterFile sessions_file{.name = "sessions",
                                           .holds_secrets = false,
                                           .is_handed_over = false,
                                           .is_backed_up = false,
                                           .is_per_node = true};

}  // namespace p2p
