// The options of deployments that release 1.3.0 drops when it rewrites the table. Coordinators also keep them in a file
// that it ignores, so that they return with the next upgrade.
//
// Threads: any.
#pragma once

#include "deploy/table/deployment.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// Does nothing for a table that an earlier release has written.
[[nodiscard]] Result<void> keep_options(const StateDir& state, const DeploymentTable& table);
/// Adds them to such a table. Returns whether that has changed a deployment.
[[nodiscard]] Result<bool> restore_options(const StateDir& state, DeploymentTable& table);

}  // namespace p2p
