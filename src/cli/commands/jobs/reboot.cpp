#include "cli/command_line/command.hpp"

namespace p2p {

Command reboot_command() { return {.name = "reboot", .purpose = "reboot"}; }

}  // namespace p2p
