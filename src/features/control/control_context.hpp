// What the feature `control` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/machine_inventory.hpp"
#include "feature/maintenance.hpp"
#include "feature/node_drain.hpp"
#include "feature/provided.hpp"

namespace p2p {

struct ControlContext : NodeContext {
  const Provided<MachineInventory>& inventory;
  const Provided<Maintenance>& maintenance;
  const Provided<NodeDrain>& drain;
};

}  // namespace p2p
