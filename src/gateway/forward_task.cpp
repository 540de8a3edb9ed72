#include "gateway/forward_task.hpp"

namespace p2p {

int serve_forward(TaskContext& /*task*/) { return 1; }

}  // namespace p2p
