// The task that reads and writes files for cp.
#pragma once

#include "channel/task.hpp"

namespace p2p {

[[nodiscard]] int serve_files(TaskContext& task);

}  // namespace p2p
