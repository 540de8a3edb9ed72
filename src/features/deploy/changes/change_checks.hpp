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

/// These three return conflict if a node runs a release that would drop or ignore that part of the deployment.
[[nodiscard]] Result<void> check_canaries_survive(const ClusterContext& self, const FleetNodes& nodes);
[[nodiscard]] Result<void> check_copies_survive(const ClusterContext& self, const Copies& copies,
                                                const FleetNodes& nodes);
[[nodiscard]] Result<void> check_program(const ClusterContext& self, const DeploymentTable& table,
                                         const Deployment& next, const FleetNodes& nodes);

/// Raises the state format for a short failover time, if that is allowed. A dry run only checks.
[[nodiscard]] Result<void> permit_failover(const ClusterContext& self, const DeploymentTable& table,
                                           const Deployment& next, bool is_dry_run);

/// Says that the deployment raises the state format. Call it before `permit_failover`, which may do so.
void add_format_notes(const ClusterContext& self, const DeploymentTable& table, const Deployment& next,
                      std::vector<std::string>& notes);
/// Explains when an exclusive service stops.
void add_failover_notes(const ClusterContext& self, const Deployment& next, std::vector<std::string>& notes);
/// --replace-after outlasts the deployment that gave it, so a later --failover could seem to work and have no effect.
[[nodiscard]] std::optional<std::string> late_replacement_warning(const Deployment& planned);
/// Any coordinator may become the writer, and an older one would move a stateful copy away from its data.
[[nodiscard]] Result<void> check_stateful_survives(const ClusterContext& self, const Deployment& next,
                                                   const FleetNodes& nodes);

}  // namespace p2p
