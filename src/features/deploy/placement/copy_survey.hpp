// What the table of deployments and the nodes' last reports say about the copies of all services.
//
// Pure. Threads: any.
#pragma once

#include "deploy/table/fleet.hpp"
#include "fleet/availability.hpp"

namespace p2p {

/// Whether the rules with which the copies were deployed allow that node.
using MayPlace = std::function<bool(const Deployment& deployment, const std::string& node)>;

/// Whether the service is to run on the node, and is not being stopped there.
[[nodiscard]] bool holds_copy(const Deployment& deployment, const FleetNode& node);

/// Reports from before `fresh_from` prove nothing.
[[nodiscard]] Availability survey_copies(const DeploymentTable& table, const FleetNodes& fleet,
                                         const MayPlace& may_place, Instant fresh_from);

}  // namespace p2p
