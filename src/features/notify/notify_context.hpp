// What the feature `notify` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/machine_inventory.hpp"
#include "feature/provided.hpp"

namespace p2p {

class JobSubmitter;
class Placements;

struct NotifyContext : NodeContext {
  const Provided<MachineInventory>& inventory;
  const Provided<Placements>& placements;
  const Provided<JobSubmitter>& jobs;
};

}  // namespace p2p
