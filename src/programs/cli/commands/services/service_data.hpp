// service backup | restore
#pragma once

#include "cli/command_line/command.hpp"

namespace p2p {

[[nodiscard]] Command service_backup_command();
[[nodiscard]] Command service_restore_command();

}  // namespace p2p
