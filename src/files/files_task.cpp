#include "files/files_task.hpp"

namespace p2p {

int serve_files(TaskContext& /*task*/) { return 1; }

}  // namespace p2p
