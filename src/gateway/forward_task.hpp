// The task that connects a channel to a TCP port.
#pragma once

#include "channel/task.hpp"

namespace p2p {

[[nodiscard]] int serve_forward(TaskContext& task);

}  // namespace p2p
