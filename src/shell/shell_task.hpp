// The task that keeps a shell and its terminal.
#pragma once

#include "channel/task.hpp"

namespace p2p {

[[nodiscard]] int serve_shell(TaskContext& task);

}  // namespace p2p
