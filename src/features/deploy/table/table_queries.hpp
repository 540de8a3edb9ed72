// What the table of deployments says about all services together.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <vector>

#include "deploy/table/deployment.hpp"
#include "model/left_behind.hpp"

namespace p2p {

/// Its current version, those that a rollback can return to, and its canaries.
[[nodiscard]] std::vector<std::string> packages_of(const Deployment& deployment);
/// The packages that nodes may need, also if they join later or a deployment is rolled back.
[[nodiscard]] std::vector<std::string> needed_packages(const DeploymentTable& table);

struct DeployedVersion {
  std::string service, package;
};
/// The versions that services run or can be rolled back to. A service that was removed has none.
[[nodiscard]] std::vector<DeployedVersion> deployed_versions(const DeploymentTable& table);

/// The services that are to run somewhere. One whose first rollout is under way is not expected yet.
[[nodiscard]] std::vector<std::string> expected_deployments(const DeploymentTable& table);
/// The deployments that this user has made, or whose copies are placed by this user's rules.
[[nodiscard]] std::vector<LeftBehind> deployments_left_by(const DeploymentTable& table,
                                                          const std::string& user);

}  // namespace p2p
