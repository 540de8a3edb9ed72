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

/// Warns that the deployment raises the state format. Call it before `permit_failover`, which may do so.
void add_format_warnings(const ClusterContext& self, const DeploymentTable& table, const Deployment& next,
                         std::vector<std::string>& warnings);
/// Explains when an exclusive service stops, and when it is replaced.
void add_failover_warnings(const ClusterContext& self, const Deployment& next,
                           std::vector<std::string>& warnings);
/// Any coordinator may become the writer, and an older one would move a stateful copy away from its data.
[[nodiscard]] Result<void> check_stateful_survives(const ClusterContext& self, const Deployment& next,
                                                   const FleetNodes& nodes);

}  // namespace p2p
