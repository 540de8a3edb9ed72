// What the feature `control` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/machine_inventory.hpp"
#include "feature/provided.hpp"

namespace p2p {

class Placements;

struct ControlContext : NodeContext {
  const Provided<MachineInventory>& inventory;
  const Provided<Placements>& placements;
};

}  // namespace p2p
