// Console: an interactive prompt for the commands of this program, one per line, split into words as a shell
// does. `exit` or Ctrl-D ends it; Ctrl-C cancels the running command.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "cli/cli_context.hpp"

namespace p2p {

/// Splits a line at blanks, with quotes and backslashes as in a shell. Nothing is expanded. invalid_params
/// for an unterminated quote.
[[nodiscard]] Result<std::vector<std::string>> split_line(std::string_view line);

/// Reads standard input to its end. `cli` holds the node for lines that name none.
void run_console(CliContext& cli);

}  // namespace p2p
