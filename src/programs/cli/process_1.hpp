// The duties of process 1: in a container, the kernel gives it every orphan, and signals from outside go to it
// alone. The program moves into a child process, and process 1 only reaps and passes signals on.
#pragma once

#include <sys/types.h>

namespace p2p {

/// Returns at once unless this is process 1. Otherwise it returns in a child, and process 1 ends with the child's
/// exit code. Call it first in main: the process must have one thread and nothing to lose.
void leave_process_1();

/// Passes signals on to `child` and reaps every process until `child` ends. Returns its exit code, or 128 and the
/// signal that ended it. Signals must be blocked.
[[nodiscard]] int supervise(pid_t child);

}  // namespace p2p
