// Shell completion: the words that fit at the cursor. Commands, options and their choices come from the table
// of commands; names of nodes, services, methods, parameters and contexts from a NameSource.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cli/command_line/command.hpp"

namespace p2p {

struct Candidate {
  std::string text;
  std::string_view purpose{};  ///< description, shown by fish
};

/// Returns the existing names of one kind; for parameters, those of the method `of`.
using NameSource = std::function<std::vector<std::string>(ValueKind kind, const std::string& of)>;

/// `words`: the command line up to the cursor without the program's name. The last word is the one to
/// complete and may be empty.
[[nodiscard]] std::vector<Candidate> complete(const std::vector<std::string>& words, const NameSource& names);

/// `__complete SHELL -- WORDS`: called by the shell scripts of `completions`. Prints no errors.
[[nodiscard]] int run_completion(const std::vector<std::string>& words, CliContext& cli);

}  // namespace p2p
