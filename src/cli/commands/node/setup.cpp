#include "cli/command_line/command.hpp"

namespace p2p {

Command setup_command() { return {.name = "setup", .purpose = "setup"}; }

}  // namespace p2p
