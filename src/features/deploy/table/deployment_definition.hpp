// The definition of a deployment: what was asked for, in the form of a request and without defaults. Equal requests have equal
// definitions, so `apply` can compare a file with the table although the table has resolved the selectors.
//
// Pure. Threads: any.
#pragma once

#include <string>

#include "deploy/routes/deployment_request.hpp"
#include "deploy/table/deployment.hpp"

namespace p2p {

/// What a request with `whole` would make it.
[[nodiscard]] Value deployment_definition(const DeploymentRequest& request);
/// Null if the service is to run nowhere.
[[nodiscard]] Value deployment_definition(const Deployment& deployment);
/// For `if_match`. It does not change with a rollout's progress, or when copies move. `deployment` may be null.
[[nodiscard]] std::string deployment_digest(const Deployment* deployment);

/// Sets `next.asked`, unless the stored selectors say the same as the request.
void remember_selector(const DeploymentRequest& request, Deployment& next);

/// Matches the same nodes, without searching a list of ids for each. Only for `matches`.
[[nodiscard]] NodeSelector indexed_selector(NodeSelector select);

}  // namespace p2p
