// The task that runs the command of a job outside the node.
#pragma once

#include "channel/task.hpp"

namespace p2p {

[[nodiscard]] int serve_command(TaskContext& task);

}  // namespace p2p
