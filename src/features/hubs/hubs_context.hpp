// What the feature `hubs` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/provided.hpp"
#include "feature/variables.hpp"

namespace p2p {

class Placements;

struct HubsContext : NodeContext {
  const Provided<Variables>& vars;
  const Provided<Placements>& placements;
};

}  // namespace p2p
