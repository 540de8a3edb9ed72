// What the feature `jobs` needs from the node and from other features.
#pragma once

#include "feature/fact_source.hpp"
#include "feature/feature.hpp"
#include "feature/machine_inventory.hpp"
#include "feature/maintenance.hpp"
#include "feature/node_drain.hpp"
#include "feature/notification_sink.hpp"
#include "feature/provided.hpp"
#include "feature/variables.hpp"

namespace p2p {

class Placements;

struct JobsContext : NodeContext {
  const Provided<MachineInventory>& inventory;
  const Provided<Variables>& vars;
  const Provided<FactSource>& fact_source;
  const Provided<Placements>& placements;
  const Provided<Maintenance>& maintenance;
  const Provided<NodeDrain>& drain;
  const Provided<NotificationSink>& notifications;
};

}  // namespace p2p
