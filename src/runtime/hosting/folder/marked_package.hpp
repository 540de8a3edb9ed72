// Which package a deployment has installed in the folder of a service, by the mark that deploy/machine/service_folders.hpp writes.
//
// Threads: any; reads the disk.
#pragma once

#include <string>

#include "base/files/unique_fd.hpp"

namespace p2p {

/// The hash of the package; empty for a folder that was not deployed.
[[nodiscard]] std::string marked_package(const UniqueFd& services, const std::string& name);

}  // namespace p2p
