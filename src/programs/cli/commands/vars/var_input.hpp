// Reads the value of a variable from standard input.
#pragma once

#include <string>

#include "base/result.hpp"
#include "cli/output/terminal.hpp"

namespace p2p {

/// On a terminal it prompts, without echo. A single line loses its line end; several lines stay exact. Never empty.
[[nodiscard]] Result<std::string> read_var_input(Terminal& terminal, const std::string& name);

}  // namespace p2p
