// What plans and placements have to consider when a service is a program.
//
// Pure. Threads: any.
#pragma once

#include "deploy/table/fleet.hpp"

namespace p2p {

/// Keeps only the facts of the versions that `next` may run or return to.
void forget_unused_programs(Deployment& next);

/// Proxies cannot reach a machine that dials out, so such machines count only if the selection has no others.
[[nodiscard]] bool needs_direct_nodes(const Deployment& deployment, const FleetNodes& fleet);

/// conflict if a version of another service that may be running has the same relay port.
[[nodiscard]] Result<void> check_relay_is_free(const Deployment& next, const DeploymentTable& table);

/// About a relay port that is the fixed port of another service. They collide only on one machine and address.
[[nodiscard]] std::vector<std::string> port_warnings(const Deployment& next, const DeploymentTable& table);

/// One sentence for each node whose proxies may lack the current endpoints; none unless it is a program with a port.
[[nodiscard]] std::vector<std::string> proxy_problems(const Deployment& deployment, const FleetNodes& fleet);

[[nodiscard]] std::vector<std::string> program_warnings(const Deployment& next, const FleetNodes& fleet);

}  // namespace p2p
