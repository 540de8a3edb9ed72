#include "cli/command_line/command.hpp"

namespace p2p {

Command shell_command() { return {.name = "shell", .purpose = "shell"}; }

}  // namespace p2p
