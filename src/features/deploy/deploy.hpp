// The feature `deploy` brings services to many nodes. A replicated table says which package is to run where; each node
// fetches its packages from the others and installs them, and the leader rolls out a new version in steps.
#pragma once

#include "deploy/deploy_context.hpp"
#include "deploy/packages/package_access.hpp"
#include "feature/feature.hpp"
#include "feature/maintenance.hpp"
#include "feature/node_drain.hpp"
#include "feature/placements.hpp"
#include "feature/store_problems.hpp"

namespace p2p {

class CopyChanges;
class DeployedData;
class DeploymentChanges;
class DeploymentReader;
class RunningPackages;

/// The parts of the feature that other features may call.
struct DeployInterfaces {
  Placements& placements;
  Maintenance& maintenance;
  NodeDrain& drain;
  StoreProblems& store_problems;
  DeployedData& data;
};

struct InstalledDeploy {
  DeployInterfaces provided;
  /// What the routes /deployments call, for a caller without HTTP such as a simulation.
  DeploymentChanges& changes;
  CopyChanges& copy_changes;
  DeploymentReader& reader;
  RunningPackages& running_packages;
  std::unique_ptr<Feature> feature;
};

/// `refuse_calls` drains or resumes this node.
[[nodiscard]] Result<InstalledDeploy> install_deploy(DeployContext& node,
                                                     std::function<void(bool)> refuse_calls);

inline constexpr PeerRoute piece_route{.verb = "GET",
                                       .pattern = "/peer/packages/{hash}/{offset}",
                                       .content_type = "application/octet-stream",
                                       .max_response = package_piece,
                                       .timeout = std::chrono::seconds(60)};  // for a megabyte: 140 kbit/s
inline constexpr PeerRoute index_route{.verb = "GET",
                                       .pattern = "/peer/package-index/{hash}",
                                       .content_type = "application/octet-stream",
                                       .max_response = max_index_bytes,
                                       .timeout = piece_route.timeout};
inline constexpr PeerRoute chunks_route{.verb = "POST",
                                        .pattern = "/peer/package-chunks/{hash}",
                                        .content_type = "application/octet-stream",
                                        .max_response = full_batch_bytes + 2 * max_frame_bytes,
                                        .timeout = std::chrono::seconds(75),
                                        .keeps_connection = true};

void add_deployment_routes(ClusterContext& node, DeploymentReader& reader, DeploymentChanges& changes);
void add_package_routes(ClusterContext& node, PackageAccess& packages);

}  // namespace p2p
