// The processes below this one. A runner is a subreaper (prctl(2)), so these include those that have detached themselves.
#pragma once

#include <vector>

#include <sys/types.h>

namespace p2p {

[[nodiscard]] std::vector<pid_t> descendants();
/// Kills and reaps them all. It waits up to ten seconds for those that hang in the kernel.
void kill_descendants();

}  // namespace p2p
