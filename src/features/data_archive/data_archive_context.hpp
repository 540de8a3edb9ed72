// What the feature `data_archive` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/provided.hpp"

namespace p2p {

class Maintenance;
class Placements;

struct DataArchiveContext : NodeContext {
  const Provided<Placements>& placements;
  const Provided<Maintenance>& maintenance;
};

}  // namespace p2p
