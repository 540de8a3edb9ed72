#include "cli/command_line/command.hpp"

namespace p2p {

Command forward_command() { return {.name = "forward", .purpose = "forward"}; }

}  // namespace p2p
