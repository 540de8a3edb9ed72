#include "cli/command_line/command.hpp"

namespace p2p {

Command cp_command() { return {.name = "cp", .purpose = "cp"}; }

}  // namespace p2p
