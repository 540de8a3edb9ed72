// What a command leaves in its process group. A filter, such as `tee` in `exec > >(tee log)`, still holds output when the
// command exits, and the caller would stop reading too early. So the exit status is held back for it.
#pragma once

#include <sys/types.h>

namespace p2p::root_helper {

/// Waits until the group has only processes that were started with nohup: at most 30 s if one reads a pipe, and otherwise
/// 2 s. False when that time has passed. Kills nothing, and reaps the children that end.
[[nodiscard]] bool wait_for_background_jobs(pid_t group);

}  // namespace p2p::root_helper
