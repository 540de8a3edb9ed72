// What a deployment or a removal would make of a service's entry in the table: the nodes, their steps, and
// the nodes that lose the service. A dry run shows the result, and a real one stores it.
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "deploy/routes/deployment_request.hpp"
#include "deploy/table/fleet.hpp"

namespace p2p {

/// Who orders a change, and when (RFC 3339).
struct Author {
  std::string by, at;
};

/// `current` is null when the table does not have the service.
[[nodiscard]] Result<Deployment> plan_deployment(const Deployment* current, const DeploymentRequest& request,
                                                 const FleetNodes& fleet, const Author& author);
/// If a request without selectors widens the deployment to `next`: the nodes that it adds. The list is empty when only
/// nodes that join later are affected.
[[nodiscard]] std::optional<std::vector<std::string>> widening(const Deployment* current,
                                                               const DeploymentRequest& request,
                                                               const Deployment& next,
                                                               const FleetNodes& fleet);
[[nodiscard]] Result<Deployment> plan_removal(const Deployment& current, const FleetNodes& fleet,
                                              const Author& author);

/// For a service whose row this release cannot read.
[[nodiscard]] Deployment plan_skipped_removal(const std::string& service, const FleetNodes& fleet,
                                              const Author& author);

/// If `next` takes the service out of an account that it has inherited.
[[nodiscard]] std::optional<std::string> new_account_warning(const Deployment& next, const FleetNodes& fleet);
/// For a rollback to a version that had the node's account.
[[nodiscard]] std::optional<std::string> returned_account_warning(const Deployment& next,
                                                                  const FleetNodes& fleet);

[[nodiscard]] Error no_deployment(const std::string& service);

/// When --file differs from that of the current version, as it does if --name was forgotten. `current` may be null.
[[nodiscard]] std::optional<std::string> other_file_warning(const Deployment* current,
                                                            const Deployment& next);

}  // namespace p2p
