// The tables [deployments.NAME] of cluster.toml. Reading one packs its folder, to learn the hash.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "base/text/toml.hpp"
#include "cli/commands/deploy/package_upload.hpp"
#include "deploy/routes/deployment_request.hpp"
#include "model/risk.hpp"

namespace p2p {

struct DeploymentEntry {
  const TomlNode* node = nullptr;
  std::filesystem::path folder{};  ///< empty: the package is pinned
  Value body{};                    ///< of POST /deployments
  DeploymentRequest request{};     ///< the same, as the node reads it
  std::vector<std::string> warnings{};
  std::string name_problem{};  ///< its code declares the name of another service
  Acceptance accept{};         ///< only risks of this service

  [[nodiscard]] std::string object() const { return "deployment " + request.service; }
};

/// In the order of the file, which is in `base`.
[[nodiscard]] Result<std::vector<DeploymentEntry>> read_deployment_entries(const TomlNode& section,
                                                                           const std::filesystem::path& base,
                                                                           CliContext& cli);
[[nodiscard]] Value deployment_entry_schema();

}  // namespace p2p
