// Applies a changed configuration to a running node's Config. Pure: the caller updates the parts of the node.
#pragma once

#include <string>
#include <vector>

#include "config/config_keys.hpp"

namespace p2p {

struct ConfigChange {
  const ConfigKey* key = nullptr;
  std::string from, to;
  bool applied = false;  ///< false: the change needs a restart
};

/// Copies settings that can change at run time into `running` and lists the others in `pending_restart`.
/// Returns all differences, in the order of the keys.
std::vector<ConfigChange> apply_changes(Config& running, Config reloaded);

}  // namespace p2p
