// The ClusterFile of every feature, for the node and for the commands that work on a state directory.
#pragma once

#include "state/cluster_file.hpp"

namespace p2p {

[[nodiscard]] ClusterFiles all_cluster_files();

}  // namespace p2p
