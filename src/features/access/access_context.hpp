// What the feature `access` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/maintenance.hpp"
#include "feature/provided.hpp"
#include "feature/variables.hpp"

namespace p2p {

class JobSubmitter;
class Placements;
class StoreRecovery;

struct AccessContext : NodeContext {
  const Provided<Variables>& vars;
  const Provided<Placements>& placements;
  const Provided<Maintenance>& maintenance;
  const Provided<JobSubmitter>& jobs;
  const Provided<StoreRecovery>& store_recovery;
};

}  // namespace p2p
