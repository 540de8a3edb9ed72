// The task `exec`: runs the commands that the client sends, each after the node has recorded it. Its only descriptor is the
// connection to its ExecSupervisor.
#pragma once

#include "channel/task.hpp"

namespace p2p {

[[nodiscard]] int serve_exec(TaskContext& task);

}  // namespace p2p
