// A shell command that was typed as a parameter without quotes: `call system.execute_command ls -la`, whose options
// would be taken for those of `call`.
#pragma once

#include <string>
#include <vector>

#include "cli/command_line/parser.hpp"

namespace p2p {

/// Whether the command calls a method with parameters, as `call` and `broadcast` do.
[[nodiscard]] bool takes_parameters(const Command* command);

/// The words of such a command with all that follows `--` as one parameter, as for ssh: `-- ls -la`. Not if parameters
/// with names follow.
[[nodiscard]] std::vector<std::string> join_after_dashes(std::vector<std::string> words);

/// Sets `unquoted_command` of the invocation, and the line to type as the hint where an option was unknown or asked for
/// help. `words` are those that `line` was parsed from.
void find_unquoted_command(const std::vector<std::string>& words, ParsedCommandLine& line);

/// `run df -h` without `--`, where -h would be taken for an option of `run`: sets an error with the line to type.
void find_undivided_command(const std::vector<std::string>& words, ParsedCommandLine& line);

/// `run apt-get -y upgrade`, where -y would be taken for --yes: sets an error for an option of ours between the words of the
/// command, and a warning for one after them.
void find_options_in_command(const std::vector<std::string>& words, ParsedCommandLine& line);

/// What other tools call `exec`, `ssh` or `cmd.run`, as the line with `run` that does it here; else empty.
[[nodiscard]] std::string line_with_run(const std::vector<std::string>& words);

/// `restart nginx`, also with `systemctl`, and `rollback web`, as the line with `unit` or `deploy`; else empty.
[[nodiscard]] std::string line_with_family(const std::vector<std::string>& words);

/// `system.ping` without `call`: the whole line with it, else empty.
[[nodiscard]] std::string line_with_call(const std::vector<std::string>& words);

/// The words with blanks between them.
[[nodiscard]] std::string join_words(std::span<const std::string> words);

}  // namespace p2p
