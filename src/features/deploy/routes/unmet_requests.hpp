// What has not happened of the last request for a service. This is the member `unmet` of its page, from which every client
// takes its verdict. A roaming machine counts only if the version has failed on it.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <vector>

#include "deploy/routes/deployment_responses.hpp"
#include "deploy/table/fleet.hpp"

namespace p2p {

/// One sentence for each cause. While a rollout is running, only the causes that it will not remove by itself.
[[nodiscard]] std::vector<std::string> unmet_requests(const Deployment& deployment,
                                                      const DeploymentPage& page, const FleetNodes& fleet);

/// What the last rollout has lost on its way. Unlike `unmet`, it says nothing about the copies that run now.
[[nodiscard]] std::vector<std::string> harm_of_rollout(const DeploymentPage& page);

}  // namespace p2p
