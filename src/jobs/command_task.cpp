#include "jobs/command_task.hpp"

namespace p2p {

int serve_command(TaskContext& /*task*/) { return 1; }

}  // namespace p2p
