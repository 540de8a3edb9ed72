// What the feature `events` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/provided.hpp"

namespace p2p {

class MachineInventory;
class Placements;

struct EventsContext : NodeContext {
  const Provided<MachineInventory>& inventory;
  const Provided<Placements>& placements;
};

}  // namespace p2p
