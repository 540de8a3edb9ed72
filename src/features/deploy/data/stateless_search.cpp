#include "deploy/data/stateless_search.hpp"

#include <algorithm>

#include "deploy/plans/new_settings.hpp"

namespace p2p {
namespace {

/// After a package could not be read, or the table could not be written.
constexpr std::chrono::seconds until_read_again{30};

bool lacks_stateless_record(const Deployment& deployment) {
  return !deployment.package.empty() && !deployment.data_nodes.empty() && !deployment.is_stateful() &&
         !deployment.is_stateless();
}

}  // namespace

void StatelessSearch::tick() {
  if (!node_.leadership.is_leader() || table_.writes().is_busy()) return;
  for (const Deployment& deployment : table_.snapshot().deployments)
    if (lacks_stateless_record(deployment) && next_read_[deployment.package] <= node_.clock.now())
      return read(deployment.package);
}

void StatelessSearch::read(const std::string& package) {
  next_read_[package] = Instant::max();
  replicas_.read_settings(package, true, [this, package](const Result<PackageReplicas::Settings>& found) {
    if (found && std::ranges::count(found->keys, stateless_setting) == 0) return;
    next_read_[package] = node_.clock.now() + until_read_again;
    if (found && node_.leadership.is_leader()) record(package);
  });
}

void StatelessSearch::record(const std::string& package) {
  table_.save([package](DeploymentTable& table) {
    for (Deployment& deployment : table.deployments)
      if (deployment.package == package && lacks_stateless_record(deployment))
        deployment.stateless_packages.push_back(package);
    return Result<void>();
  });
}

}  // namespace p2p
