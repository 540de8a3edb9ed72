// Inherited copies: those that a former cluster has deployed, and that still run after their machines have joined this one. They
// stay as they are until their service is deployed or removed (docs/adr/0108-a-new-cluster-inherits-copies.md).
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <vector>

#include "deploy/table/fleet.hpp"

namespace p2p {

/// For plans, a service without a row equals one whose first deployment was undone.
[[nodiscard]] Deployment undeployed_row(std::string service);

/// Sorted. Empty once the service is deployed or removed.
[[nodiscard]] std::vector<std::string> inherited_holders(const Deployment& current, const FleetNodes& fleet);

/// Sets `inherited_on` for a rollout of `next` that takes the place of `current`.
void note_inherited_copies(const Deployment& current, Deployment& next, const FleetNodes& fleet);

}  // namespace p2p
