// What the feature `service_store` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/provided.hpp"
#include "feature/store_problems.hpp"

namespace p2p {

class Placements;

struct ServiceStoreContext : ClusterContext {
  ServiceRegistry& services;
  const Provided<Placements>& placements;
  const Provided<StoreProblems>& store_problems;
};

}  // namespace p2p
