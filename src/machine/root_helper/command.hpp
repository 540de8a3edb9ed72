// The process of a command in the helper, and the processes that it leaves behind.
//
// Threads: the only one of the process. These functions block SIGCHLD and reap all children.
#pragma once

#include <optional>

#include <sys/types.h>

#include "root_helper/connection.hpp"

namespace p2p::root_helper {

struct RunningCommand {
  pid_t pid = 0;         ///< also its session and process group
  UniqueFd child_ended;  ///< readable after SIGCHLD
  UniqueFd folder;       ///< keeps its first working directory mounted
};

/// Starts the command in the caller's folder, as the machine sees it. Fails when that is not the same folder.
[[nodiscard]] Outcome<RunningCommand> start_command(const Request& request, const Descriptors& descriptors);

/// The exit status, or 128 plus the signal. Nothing when the caller closes `connection` first.
[[nodiscard]] std::optional<int> wait_for_command(const RunningCommand& command, int connection);

/// SIGTERM for its process group, and SIGKILL after at most two seconds.
void stop_command(const RunningCommand& command);

/// Returns when all descendants of the command have ended.
void wait_for_descendants();

}  // namespace p2p::root_helper
