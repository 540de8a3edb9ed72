// What the feature `leases` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/provided.hpp"

namespace p2p {

class Placements;
class ServiceLoader;

struct LeasesContext : ClusterContext {
  NodeView& view;
  ServiceRegistry& services;
  ServiceLoader& loader;
  const Provided<Placements>& placements;
};

}  // namespace p2p
