// Warns when a deployment or a rollback brings a service to machines that lack one of its variables.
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

}  // namespace p2p
