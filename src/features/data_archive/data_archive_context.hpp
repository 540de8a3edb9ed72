// What the feature `data_archive` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/provided.hpp"

namespace p2p {

class DeployedData;
class Maintenance;
class Placements;

struct DataArchiveContext : NodeContext {
  const Provided<Placements>& placements;
  const Provided<Maintenance>& maintenance;
  const Provided<DeployedData>& deployed_data;
};

}  // namespace p2p
