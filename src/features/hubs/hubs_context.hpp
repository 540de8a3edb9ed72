// What the feature `hubs` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/maintenance.hpp"
#include "feature/provided.hpp"
#include "feature/variables.hpp"

namespace p2p {

struct HubsContext : NodeContext {
  const Provided<Variables>& vars;
  const Provided<Maintenance>& maintenance;
};

}  // namespace p2p
