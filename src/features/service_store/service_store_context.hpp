// What the feature `service_store` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/provided.hpp"
#include "feature/store_problems.hpp"

namespace p2p {

class Placements;

struct ServiceStoreContext : ClusterContext {
  /// The folder of this node's service with that name; none if the node has no such service.
  std::function<std::optional<std::string>(std::string_view service)> folder_of;
  /// Whether this node has a service in that folder.
  std::function<bool(std::string_view folder)> has_folder;
  const Provided<Placements>& placements;
  const Provided<StoreProblems>& store_problems;
};

}  // namespace p2p
