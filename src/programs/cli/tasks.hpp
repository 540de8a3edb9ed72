// The kinds of tasks (channel/task.hpp) that the program can run.
#pragma once

#include <span>

#include "channel/task.hpp"

namespace p2p {

[[nodiscard]] std::span<const TaskKind> task_kinds();

}  // namespace p2p
