// Waits for a condition that no event announces, such as the end of all programs.
//
// Threads: the main loop.
#pragma once

#include <functional>

#include "base/threads/executor.hpp"

namespace p2p {

/// Runs `then` once `condition` is true; at once if it is true already. There is no time limit.
void poll_until(Executor& executor, std::function<bool()> condition, Job then);

}  // namespace p2p
