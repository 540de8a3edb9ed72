// Which package a deployment has installed in the folder of a service, by the mark that deploy/machine/service_folders.hpp writes.
//
// Threads: any; reads the disk.
#pragma once

#include <string>
#include <vector>

#include "base/files/unique_fd.hpp"

namespace p2p {

struct MarkedVersions {
  std::string package{};                ///< empty for a folder that was not deployed
  std::vector<std::string> previous{};  ///< to which it can be rolled back
  bool is_by_hand = true;  ///< people have put the folder there, even if it was deployed afterwards
};

[[nodiscard]] MarkedVersions marked_versions(const UniqueFd& services, const std::string& name);
/// The hash of the package; empty for a folder that was not deployed.
[[nodiscard]] std::string marked_package(const UniqueFd& services, const std::string& name);

}  // namespace p2p
