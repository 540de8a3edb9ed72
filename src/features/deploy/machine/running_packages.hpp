// RunningPackages: the version that each deployed copy of this node runs, by the hash that `deploy` prints. That is the package
// in the service's folder, except while an update is under way or has failed, when the previous one still serves.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "deploy/deploy_context.hpp"
#include "deploy/machine/service_keeper.hpp"

namespace p2p {

class RunningPackages {
 public:
  RunningPackages(DeployContext& node, const ServiceKeeper& keeper) : node_(node), keeper_(keeper) {}

  /// Empty for a service that was installed by hand. For a copy that does not run, it is the package in its folder.
  [[nodiscard]] std::string of(const std::string& folder);
  /// Call it once a second, so that a version is known before an update replaces its folder.
  void tick(const DeploymentTable& table);
  /// `changed` runs when the result for a folder has changed. There is one listener.
  void on_change(std::function<void()> changed) { changed_ = std::move(changed); }

 private:
  DeployContext& node_;
  const ServiceKeeper& keeper_;
  std::map<std::string, std::string> known_;  // by folder
  std::function<void()> changed_ = [] {};
  bool has_changed_ = false;  // since the last tick
};

}  // namespace p2p
