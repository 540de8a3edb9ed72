// Invocation: the parsed command line that a handler gets: the command, its arguments and its options, all as
// text.
//
// Reading an option or argument that the command does not declare throws std::logic_error: a misspelt key
// would otherwise look like an option that was not given.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "cli/cli_context.hpp"
#include "cli/command_line/command.hpp"

namespace p2p {

class Invocation {
 public:
  const Command* command = nullptr;  ///< null when no command was given, as in `p2p_admin --help`
  bool help = false;                 ///< -h or --help
  bool version = false;              ///< --version
  /// What follows the method when no name of a parameter begins it, as it was typed: "ls -l /tmp".
  std::string unquoted_command;

  /// By the option's long name without dashes ("follow") or the argument's name ("METHOD").
  [[nodiscard]] bool has(std::string_view key) const { return !all(key).empty(); }
  /// The last value given, or `fallback`.
  [[nodiscard]] std::string text(std::string_view key, std::string_view fallback = {}) const;
  [[nodiscard]] const std::vector<std::string>& all(std::string_view key) const;

  /// An integer from `least` to `most`; otherwise invalid_params that names the option.
  [[nodiscard]] Result<std::int64_t> number(std::string_view key, std::int64_t fallback, std::int64_t least,
                                            std::int64_t most) const;
  /// "500ms", "30s", "1h30m" or "30" (seconds); otherwise invalid_params that names the option. Pauses and thresholds may
  /// be zero, time limits and intervals may not.
  [[nodiscard]] Result<std::chrono::milliseconds> duration(std::string_view key,
                                                           std::chrono::milliseconds fallback) const;

  /// A duration before `now`, or a time in the user's zone ("today", "2026-12-26 14:30"), written as nodes of every release
  /// read it. Other text is returned unchanged, for the node to check.
  [[nodiscard]] std::string past_time(std::string_view key, WallTime now) const;

  /// The values set so far, without checking that the command declares the key.
  [[nodiscard]] std::vector<std::string> values_of(std::string_view key) const;
  void set_values(std::string_view key, std::vector<std::string> values);

 private:
  std::map<std::string, std::vector<std::string>, std::less<>> values_;
};

}  // namespace p2p
