// The request body of POST /jobs, from the command line of `run`. Warns where the shell of the nodes would not see what was
// typed, and refuses a script whose bytes are ambiguous.
#pragma once

#include <string>
#include <vector>

#include "cli/cli_context.hpp"
#include "cli/invocation.hpp"

namespace p2p {

[[nodiscard]] Result<Value> job_body(const Invocation& args, CliContext& cli);

/// The member `env`: these variables with their values in this process's environment. invalid_params when one is not set.
[[nodiscard]] Result<Value> env_member(const std::vector<std::string>& names);

/// The first of several words that the shell will split or interpret once they are joined; null when there is none.
[[nodiscard]] const std::string* word_that_loses_quotes(const std::vector<std::string>& words);

/// The members `script` or `script_base64` for these bytes. `line_endings`: "auto", "lf" or "keep". invalid_params names
/// the cause.
[[nodiscard]] Result<Value> script_members(std::string script, std::string_view line_endings);

/// Warns if stdin has data, which no command will get, or with `counts_open_pipe` may still get some. Returns whether it did.
bool warn_of_ignored_input(const Invocation& args, CliContext& cli, bool counts_open_pipe);

}  // namespace p2p
