// A command whose argument NODE names one machine also accepts it as --node, like the commands that select many.
#pragma once

#include "cli/command_line/invocation.hpp"

namespace p2p {

/// Adds the option if the command's first argument is NODE, and it has no --node.
void offer_node_option(Command& command);

/// Moves the value of that option into the argument, which is all that handlers read.
[[nodiscard]] Result<void> take_node_option(Invocation& args);

}  // namespace p2p
