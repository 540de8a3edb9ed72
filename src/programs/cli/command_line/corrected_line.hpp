// Command lines that a hint offers in place of the one that was typed. Users paste them, so they keep every option: without
// --dry-run or --context, the line would make a real change, or change another cluster.
#pragma once

#include <span>
#include <string>
#include <vector>

#include <p2p/error.hpp>

#include "cli/command_line/command.hpp"

namespace p2p {

/// The option of `command` that the word begins with: "--batch=2", "-y", "-ojson". Null for other words.
[[nodiscard]] const Option* option_in(const Command& command, std::string_view word);
/// `word` must be an option of the command.
[[nodiscard]] bool takes_next_word(const Command& command, std::string_view word);

using WordIterator = std::vector<std::string>::const_iterator;
/// Skips a word, and its value if it is an option. An unknown long option is assumed to have one.
[[nodiscard]] WordIterator end_of_option(const Command& command, WordIterator word, WordIterator end);

/// Whether the value of an option such as "--token" must not be shown.
[[nodiscard]] bool takes_secret(std::string_view option);

/// "p2p_admin" and the words, quoted for a shell. Placeholders replace the secret values of options.
[[nodiscard]] std::string quoted_line(std::span<const std::string> words);

/// A command line, taken apart by the options of the command that was meant.
class TypedLine {
 public:
  /// `name` has the words that were typed as the command's name, such as "runbook start".
  TypedLine(const std::vector<std::string>& words, const Command& meant, std::string_view name);

  [[nodiscard]] const std::vector<std::string>& arguments() const noexcept { return arguments_; }
  [[nodiscard]] bool has_options() const noexcept { return !options_.empty(); }
  /// The line for the meant command, with these arguments and all typed options.
  [[nodiscard]] std::string corrected(const std::vector<std::string>& arguments) const;
  /// If the error's hint offers this command with other arguments, adds the typed options that the hint does not set itself.
  /// Any other command in it gets those that choose the cluster, and --dry-run, if it accepts them. With the detail
  /// `prerequisite`, the hint's commands must take effect before the dry run can work, and so do not get that option.
  [[nodiscard]] Error with_options_in_hint(Error error) const;

 private:
  const Command& meant_;
  std::vector<std::string> arguments_, from_dashes_;
  std::vector<std::vector<std::string>> options_;  // each with its value
};

}  // namespace p2p
