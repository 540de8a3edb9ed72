// The tables [deployments.NAME] of cluster.toml. Reading one packs its folder, to learn the hash.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "base/text/toml.hpp"
#include "cli/commands/deploy/package_upload.hpp"
#include "deploy/routes/deployment_request.hpp"

namespace p2p {

struct DeploymentEntry {
  const TomlNode* node = nullptr;
  std::filesystem::path folder{};  ///< empty: the package is pinned
  Value body{};                    ///< of POST /deployments
  DeploymentRequest request{};     ///< the same, as the node reads it
  std::vector<std::string> warnings{};

  [[nodiscard]] std::string object() const { return "deployment " + request.service; }
};

/// In the order of the file, which is in `base`.
[[nodiscard]] Result<std::vector<DeploymentEntry>> read_deployment_entries(const TomlNode& section,
                                                                           const std::filesystem::path& base,
                                                                           CliContext& cli);
[[nodiscard]] Value deployment_entry_schema();

}  // namespace p2p
