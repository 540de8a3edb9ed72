// deploy ls | watch | scale | rollback | rm: the commands for a service that is deployed already.
#pragma once

#include <vector>

#include "cli/command_line/command.hpp"

namespace p2p {

[[nodiscard]] std::vector<Command> deploy_subcommands();

}  // namespace p2p
