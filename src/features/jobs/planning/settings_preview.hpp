// The dry run of `config set` and `config unset`. Each machine makes its usual checks, and says which values it would have.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/threads/executor.hpp"
#include "fleet/peers.hpp"

namespace p2p {

struct SettingsPreview {
  Value changes{};  ///< as Differences reports them; machines with the same values share their rows
  std::vector<std::string> warnings{};
};

/// Asks the machines, which must be on.
void preview_settings(Executor& loop, Peers& peers, std::vector<std::string> nodes, const Value& changes,
                      std::function<void(SettingsPreview)> done);

}  // namespace p2p
