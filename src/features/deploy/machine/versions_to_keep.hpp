// Tells the loader which versions this node may have to start, so that it keeps their virtual environments.
//
// Pure. Threads: any.
#pragma once

#include <vector>

#include "deploy/machine/service_versions.hpp"
#include "deploy/table/deployment.hpp"
#include "hosting/environments/kept_versions.hpp"

namespace p2p {

/// Includes services that are not placed here at the moment, as during a drain, but not those that were removed.
[[nodiscard]] KeptVersions versions_to_keep(const DeploymentTable& table,
                                            const std::vector<ServiceVersions::Installed>& installed);

}  // namespace p2p
