#include "deploy/table/table_queries.hpp"

#include <set>

namespace p2p {

std::vector<std::string> packages_of(const Deployment& deployment) {
  std::vector<std::string> all;
  for (const std::string& package : {deployment.package, deployment.rollout.package})
    if (!package.empty()) all.push_back(package);
  for (const Deployment::Release& release : deployment.history) all.push_back(release.package);
  for (const auto& [node, package] : deployment.canaries) all.push_back(package);
  if (!deployment.before) return all;
  for (const auto& [node, package] : deployment.before->canaries) all.push_back(package);
  return all;
}

std::vector<std::string> needed_packages(const DeploymentTable& table) {
  std::vector<std::string> all = table.skipped_packages();
  for (const Deployment& deployment : table.deployments)
    for (std::string& package : packages_of(deployment)) all.push_back(std::move(package));
  return all;
}

std::vector<DeployedVersion> deployed_versions(const DeploymentTable& table) {
  std::vector<DeployedVersion> all;
  for (const Deployment& deployment : table.deployments) {
    std::set<std::string> packages;
    for (const auto& [node, package] : deployment.canaries) packages.insert(package);
    if (!deployment.package.empty()) {
      packages.insert(deployment.package);
      for (std::string& package : deployment.previous()) packages.insert(std::move(package));
    }
    for (const std::string& package : packages) all.push_back({deployment.service, package});
  }
  return all;
}

std::vector<std::string> expected_deployments(const DeploymentTable& table) {
  std::vector<std::string> services;
  for (const Deployment& deployment : table.deployments) {
    const bool is_first =
        deployment.is_rolling() && (!deployment.before || deployment.before->package.empty());
    if (!is_first && (!deployment.package.empty() || !deployment.canaries.empty()))
      services.push_back(deployment.service);
  }
  return services;
}

std::vector<LeftBehind> deployments_left_by(const DeploymentTable& table, const std::string& user) {
  std::vector<LeftBehind> all;
  for (const Deployment& each : table.deployments) {
    const bool has_placed =
        each.copies && each.copies->credential && each.copies->credential->subject == user;
    if ((is_actor(each.by, user) || has_placed) && (!each.package.empty() || !each.canaries.empty()))
      all.push_back({"deployment", each.service, "p2p_admin deploy rm " + each.service});
  }
  return all;
}

}  // namespace p2p
