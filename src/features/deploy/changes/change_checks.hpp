// The checks and warnings for a planned deployment that depend on the cluster: on the releases of its nodes, on the state
// format, and on its coordinators. `self` is the node that makes the change, and `table` is the table before it.
//
// Threads: the main loop.
#pragma once

#include <string>
#include <vector>

#include "deploy/table/fleet.hpp"
#include "feature/feature.hpp"

namespace p2p {

/// conflict if the relay of a new version is taken.
[[nodiscard]] Result<void> check_program(const DeploymentTable& table, const Deployment& next);

/// Raises the state format for a short failover time, if that is allowed. A dry run only checks.
[[nodiscard]] Result<void> permit_failover(const ClusterContext& self, const DeploymentTable& table,
                                           const Deployment& next, bool is_dry_run);

/// Explains when an exclusive service stops.
void add_failover_notes(const ClusterContext& self, const Deployment& next, std::vector<std::string>& notes);
/// --replace-after outlasts the deployment that gave it, so a later --failover could seem to work and have no effect.
[[nodiscard]] std::optional<std::string> late_replacement_warning(const Deployment& planned);

}  // namespace p2p
