#include "cli/tasks.hpp"

#include <array>

#include "data_archive/archive_tasks.hpp"
#include "exec/exec_task.hpp"
#include "files/files_task.hpp"
#include "gateway/forward_task.hpp"
#include "jobs/machine/command_task.hpp"
#include "shell/shell_task.hpp"

namespace p2p {

std::span<const TaskKind> task_kinds() {
  static constexpr std::array<TaskKind, 11> kinds{{{"command", &serve_command, true},
                                                   {"masked", &serve_command, true},
                                                   {"exec", &serve_exec, true},
                                                   {"files", &serve_files},
                                                   {"backup", &serve_backup},
                                                   {"restore", &serve_restore},
                                                   {"restore_recovery", &serve_restore_recovery},
                                                   {"verify_archive", &serve_archive_verification},
                                                   {"shell", &serve_shell, true},
                                                   {"recording", &serve_recording},
                                                   {"forward", &serve_forward}}};
  return kinds;
}

}  // namespace p2p
