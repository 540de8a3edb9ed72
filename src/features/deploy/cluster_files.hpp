// The files in which the feature `deploy` keeps data of the cluster.
#pragma once

#include "state/cluster_file.hpp"

namespace p2p {

inline constexpr ClusterFile deployments_file{
    .name = "deployments", .holds_secrets = false, .is_handed_over = true};
inline constexpr ClusterFile deployment_options_file{
    .name = "deployment-options", .holds_secrets = false, .is_handed_over = false};
/// A restored node must not return to a drain that has ended.
inline constexpr ClusterFile lasting_drain_file{.name = "drain",
                                                .holds_secrets = false,
                                                .is_handed_over = false,
                                                .is_backed_up = false,
                                                .is_per_node = true};

}  // namespace p2p
