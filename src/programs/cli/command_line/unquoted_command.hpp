// A shell command that was typed as a parameter without quotes: `call system.execute_command ls -la`, whose options
// would be taken for those of `call`.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cli/command_line/parser.hpp"

namespace p2p {

/// Whether the command calls a method with parameters, as `call` and `broadcast` do.
[[nodiscard]] bool takes_parameters(const Command* command);

/// The words as one line for a shell. A single word is that line. Among several, each stays one argument. A word with shell
/// syntax, such as `*.log` or `|`, may be meant either way, so it is refused, with `remedy` as part of the hint.
[[nodiscard]] Result<std::string> shell_line(std::span<const std::string> words,
                                             std::string_view remedy = {});

/// The words of such a command with all that follows `--` as one parameter, as by `join_words`: `-- ls -la`. Not if parameters
/// with names follow.
[[nodiscard]] std::vector<std::string> join_after_dashes(std::vector<std::string> words);

/// Sets `unquoted_command` of the invocation, and the line to type as the hint where an option was unknown or asked for
/// help. `words` are those that `line` was parsed from.
void find_unquoted_command(const std::vector<std::string>& words, ParsedCommandLine& line);

/// `run df -h` without `--`, where -h would be taken for an option of `run`: sets an error with the line to type.
void find_undivided_command(const std::vector<std::string>& words, ParsedCommandLine& line);

/// `run apt-get -y upgrade`, where -y would be taken for --yes: sets an error for an option of ours between the words of the
/// command, and for a short one after several words. Another one after them gets a warning. For `call` and `broadcast`, it sets the error of `shell_line`.
void find_options_in_command(const std::vector<std::string>& words, ParsedCommandLine& line);

/// What other tools call `exec`, `ssh` or `cmd.run`, as the line with `run` that does it here; else empty.
[[nodiscard]] std::string line_with_run(const std::vector<std::string>& words);

/// `restart nginx`, also with `systemctl`, and `rollback web`, as the line with `unit` or `deploy`; else empty.
[[nodiscard]] std::string line_with_family(const std::vector<std::string>& words);

/// `system.ping` without `call`: the whole line with it, else empty.
[[nodiscard]] std::string line_with_call(const std::vector<std::string>& words);

/// The words with blanks between them. One that has blanks itself is quoted.
[[nodiscard]] std::string join_words(std::span<const std::string> words);

}  // namespace p2p
