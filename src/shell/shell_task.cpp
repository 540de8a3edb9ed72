#include "shell/shell_task.hpp"

namespace p2p {

int serve_shell(TaskContext& /*task*/) { return 1; }

}  // namespace p2p
