// The help texts, generated from the table of commands.
#pragma once

#include <string>

#include "cli/command_line/command.hpp"

namespace p2p {

/// The text of `p2p_admin help`; no line is longer than 100 columns.
[[nodiscard]] std::string top_help();

/// The help of one command: purpose, usage, arguments, options, examples.
[[nodiscard]] std::string command_help(const Command& command);

/// "p2p_admin nodes [NODE] [options]"
[[nodiscard]] std::string usage_of(const Command& command);

}  // namespace p2p
