// Whether a reload, restart, enable or disable has worked: the service has lost nothing when it stopped, and passes its check
// unless it was disabled.
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <string>

#include "feature/feature.hpp"
#include "hosting/service_actions.hpp"

namespace p2p {

/// Call it when the action begins, and give the result to ServiceActions. `done` gets the service's document.
/// `limit`: for the whole command, including a warm-up.
[[nodiscard]] ServiceActions::Done judged_command(NodeContext& node, ServiceAction action,
                                                  std::string service, std::chrono::milliseconds limit,
                                                  NodeDone done);

}  // namespace p2p
