// What the table of deployments in a snapshot means for its backup.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "cli/commands/backup/snapshot.hpp"

namespace p2p::backup {

/// Checks each version that the snapshot's table of deployments keeps against its hash, and returns those that are missing
/// or damaged, as "shop 3fa9c21". Damaged parts are deleted, so that the node fetches them again. A worker has only the
/// versions that it runs, and gets them again from a coordinator, so nothing is checked there.
[[nodiscard]] Result<std::vector<std::string>> lost_versions(const Snapshot& snapshot);

/// The deployed services that have `stateful = false`. None if the table cannot be read.
[[nodiscard]] std::set<std::string> stateless_services(const Snapshot& snapshot);

}  // namespace p2p::backup
