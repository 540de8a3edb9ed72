// What a user with a rule `deploy:SERVICE` may do to a deployment.
//
// Pure. Threads: any.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "deploy/table/deployment.hpp"
#include "deploy/table/fleet.hpp"

namespace p2p {

/// The nodes whose copy of the service may change when `next` takes the place of `current`, which may be null.
[[nodiscard]] std::vector<std::string> affected_nodes(const Deployment* current, const Deployment& next,
                                                      const FleetNodes& fleet);

/// Replaces the selector of a new version by the ids of its nodes. A stored selector also applies to machines that join or
/// change their tags later, and those may be beyond the user's rules.
void pin_to_planned_nodes(Deployment& next);
/// The same for a rollback that restores an earlier selector.
void pin_to_selected_nodes(Deployment& next, const FleetNodes& fleet);

using MayDeploy = std::function<bool(const Deployment&)>;
/// Whether a service other than `service` uses the package, and the user may not deploy that one. Packages may hold
/// secrets, and their hashes are no secret.
[[nodiscard]] bool is_package_of_other_service(const DeploymentTable& table, const std::string& service,
                                               const std::string& package, const MayDeploy& may_deploy);

}  // namespace p2p
