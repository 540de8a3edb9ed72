#include "deploy/machine/versions_to_keep.hpp"

#include "deploy/table/table_queries.hpp"
#include "fleet/table_document.hpp"

namespace p2p {

KeptVersions versions_to_keep(const DeploymentTable& table,
                              const std::vector<ServiceVersions::Installed>& installed) {
  KeptVersions kept;
  for (const Deployment& deployment : table.deployments) {
    if (deployment.package.empty() && deployment.canaries.empty() && !deployment.is_rolling()) continue;
    const std::vector<std::string> packages = packages_of(deployment);
    kept[deployment.service] = {.packages = {packages.begin(), packages.end()},
                                .is_changing = deployment.is_rolling()};
  }
  // What these rows need is not known.
  for (const SkippedEntry& skipped : skipped_entries(table)) kept[skipped.name].is_changing = true;
  for (const ServiceVersions::Installed& each : installed) {
    KeptService& service = kept[each.service];
    service.replaced.insert(each.previous.begin(), each.previous.end());
    service.packages.insert(each.previous.begin(), each.previous.end());
    service.packages.insert(each.package);
  }
  return kept;
}

}  // namespace p2p
