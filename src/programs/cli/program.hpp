// Runs the program: parses the command line, calls the command's handler and prints its error.
#pragma once

#include <string>
#include <vector>

#include "cli/cli_context.hpp"

namespace p2p {

/// `words` without the program's name.
[[nodiscard]] int run_program(const std::vector<std::string>& words, CliContext& cli);

}  // namespace p2p
