// Parses the command line into an Invocation, by the table of commands. CLI11 does the parsing; messages,
// suggestions and exit codes are our own. Only parser.cpp includes CLI11.
//
// Shared options may stand before or after the command. An option that the command does not have is rejected
// in both places.
#pragma once

#include "cli/command_line/invocation.hpp"

namespace p2p {

/// The parsed command line, and an error if there was one. `invocation` also holds what could be parsed
/// despite the error, so that `-o json` applies to the error message.
struct ParsedCommandLine {
  Invocation invocation;
  std::optional<Error> error;  ///< invalid_params with a hint: exit 2
  std::string warning;         ///< about a line that is run as it always was, but may not mean that
  /// For an alias whose verb could also be a name, as in `nodes ls`: the line read that way. It wins if the object exists.
  std::optional<Invocation> literal;
};

/// `words` without the program's name.
[[nodiscard]] ParsedCommandLine parse_command_line(const std::vector<std::string>& words);

}  // namespace p2p
