// The tasks of the feature `shell`.
#pragma once

#include "channel/task.hpp"

namespace p2p {

/// Keeps a shell and its terminal, and serves one client at a time. Descriptors: the listening socket on which the node
/// passes on clients that return, and the empty recording. A connection whose first message has `revoked` kills the shell.
[[nodiscard]] int serve_shell(TaskContext& task);

/// Sends the recording that is its descriptor, after its `params` as a message.
[[nodiscard]] int serve_recording(TaskContext& task);

}  // namespace p2p
