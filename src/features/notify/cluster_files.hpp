// The files in which the feature `notify` keeps data of the cluster.
#pragma once

#include "state/cluster_file.hpp"

namespace p2p {

inline constexpr ClusterFile notify_file{.name = "notify", .holds_secrets = true, .is_handed_over = true};
/// After a restore, its events would be sent again.
inline constexpr ClusterFile notify_queue_file{
    .name = "notify-queue", .holds_secrets = true, .is_handed_over = false, .is_backed_up = false};

}  // namespace p2p
