// StatelessSearch: release 1.5.0 has not recorded which versions have `stateful = false`, so their copies would count as pinned
// to their files. The writer reads that from the package of each deployment that seems to be pinned, and adds it to the table.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <map>
#include <string>

#include "deploy/deploy_context.hpp"
#include "deploy/packages/package_replicas.hpp"
#include "deploy/table/deployment_store.hpp"

namespace p2p {

class StatelessSearch {
 public:
  StatelessSearch(DeployContext& node, DeploymentStore& table, PackageReplicas& replicas)
      : node_(node), table_(table), replicas_(replicas) {}

  void tick();

 private:
  void read(const std::string& package);
  void record(const std::string& package);

  DeployContext& node_;
  DeploymentStore& table_;
  PackageReplicas& replicas_;
  std::map<std::string, Instant> next_read_;  // by package
};

}  // namespace p2p
