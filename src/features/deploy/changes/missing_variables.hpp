// Finds the machines that a deployment, a rollback or a move would give a service without one of its variables.
//
// Threads: the main loop.
#pragma once

#include "deploy/routes/deployment_responses.hpp"
#include "deploy/table/fleet.hpp"
#include "feature/variables.hpp"

namespace p2p {

/// `page` is the response to the change, and `names` are the variables that `package` reads.
void add_missing_variables(DeploymentPage& page, const std::string& package,
                           const std::vector<std::string>& names, const FleetNodes& fleet,
                           const Variables& vars);

/// conflict if the copy that is moved to `to` could not start there. `names`: the variables that it reads.
[[nodiscard]] Result<void> check_variables_for_move(const std::string& service, const FleetNode& to,
                                                    const std::vector<std::string>& names,
                                                    const FleetNodes& fleet, const Variables& vars);

}  // namespace p2p
