// The task that runs the command of a job outside the node. It serves a listening socket in the node's folder, so a node
// that has been restarted or upgraded finds it again.
//
// Each connection carries one request, a message whose member `do` is one of these. Nodes of later releases rely on them.
//
//   read     with `after` and `max_bytes`: the bytes as data frames, then the result of system.read_command as a message
//   stop     cancels the command; the response has `stopped`
//   release  the result has been saved, so the task may exit
//   input    the connection becomes a channel of the kind `input` (docs/protocol/channels.md)
//
// Its descriptors are the listening socket, the socket's file (O_PATH), and a file with the script, which may be empty.
#pragma once

#include "channel/task.hpp"

namespace p2p {

[[nodiscard]] int serve_command(TaskContext& task);

}  // namespace p2p
