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

/// `current` is null when the table does not have the service. A request without selectors keeps its machines, unless it is whole.
[[nodiscard]] Result<Deployment> plan_deployment(const Deployment* current, const DeploymentRequest& request,
                                                 const FleetNodes& fleet, const Author& author);
[[nodiscard]] Result<Deployment> plan_removal(const Deployment& current, const FleetNodes& fleet,
                                              const Author& author);

/// For a service whose row this release cannot read.
[[nodiscard]] Deployment plan_skipped_removal(const std::string& service, const FleetNodes& fleet,
                                              const Author& author);

/// If `next` takes the service out of an account that it has inherited.
[[nodiscard]] std::optional<std::string> new_account_note(const Deployment& next, const FleetNodes& fleet);
/// The same for variables that it has received as text.
[[nodiscard]] std::optional<std::string> new_types_note(const Deployment& next, const FleetNodes& fleet);
/// For a rollback to a version that had the node's account.
[[nodiscard]] std::optional<std::string> returned_account_warning(const Deployment& next,
                                                                  const FleetNodes& fleet);

[[nodiscard]] Error no_deployment(const std::string& service);

}  // namespace p2p
