// Command: the declaration of a command. The parser, all help texts, the shell completions and `capabilities` are derived
// from the declarations; options are declared nowhere else.
//
// To add a command: write its handler and a function that returns its Command in one file below commands/, and add that
// function to commands/table.cpp. commands/access/user.cpp is a short example.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace p2p {

class Invocation;
struct CliContext;

/// What kind of value an argument or option takes, for shell completion.
enum class ValueKind {
  any,
  method,
  parameter,
  node,
  label,
  condition,
  service,
  user,
  token,
  context,
  setting,
  file,
  folder,
  command,
  variable
};

struct Argument {
  std::string_view name;  ///< "METHOD"
  std::string_view purpose;
  bool required = false;
  bool takes_rest = false;  ///< takes all remaining words; only for the last argument
  ValueKind value_kind = ValueKind::any;
  std::string_view choices{};  ///< "bash|zsh|fish": other values are rejected
};

/// Most options need only the first members: {"--limit", "N", "show at most N rows", "20"}.
struct Option {
  std::string_view names;    ///< "-f,--follow"
  std::string_view value{};  ///< name of the value in the help: "DUR"; empty: a flag
  std::string_view purpose{};
  std::string_view default_value{};  ///< the default, as the help shows it
  ValueKind value_kind = ValueKind::any;
  std::string_view choices{};  ///< "table|wide|json": other values are rejected
  bool repeatable = false;
  bool list = false;       ///< repeatable, and one value may be a comma-separated list
  bool is_hidden = false;  ///< accepted, but left out of the help, the manual and completion

  [[nodiscard]] bool is_flag() const noexcept { return value.empty(); }
  /// The long name without its dashes, by which a handler reads it (invocation.hpp).
  [[nodiscard]] std::string_view key() const noexcept;
};

/// Sets of options that several commands have in common (shared_options), as a bit mask.
using OptionSets = unsigned;
inline constexpr OptionSets connection_options = 1;     ///< --coord --context --token --token-file --timeout
inline constexpr OptionSets output_options = 2;         ///< -o
inline constexpr OptionSets watch_options = 4;          ///< -w
inline constexpr OptionSets selector_options = 8;       ///< --node --label --where --tag ...
inline constexpr OptionSets confirmation_options = 16;  ///< -y
inline constexpr OptionSets state_dir_options = 32;     ///< --state-dir
inline constexpr OptionSets message_options = 64;  ///< -q -v --color: all commands but coordinator and worker

/// For a command that sends requests to a node and prints a result.
inline constexpr OptionSets request_options = message_options | connection_options | output_options;
/// For a command that changes the selected nodes.
inline constexpr OptionSets fleet_change_options = request_options | selector_options | confirmation_options;

struct SharedOption {
  enum class HelpStyle { line, brief, unlisted };  ///< how `p2p_admin help` lists it
  OptionSets option_set;                           ///< 0: on every command
  Option option;
  HelpStyle help_style = HelpStyle::line;
};

enum class Group { run, look, act, develop, set_up };

/// Runs the command. Returns the exit code, or an error that is printed and mapped to its exit code.
using Handler = Result<int> (*)(const Invocation& args, CliContext& cli);

struct Command {
  std::string_view name;
  Group group = Group::act;  ///< set by the table

  std::string_view purpose;  ///< one line, in the list of commands
  Handler run = nullptr;     ///< null for a group of subcommands (`subcommands`)
  std::vector<Argument> arguments{};
  std::vector<Option> options{};  ///< its own, in addition to the shared ones
  OptionSets option_sets = message_options;
  std::vector<std::string_view> examples{};
  std::vector<Command> subcommands{};
  std::string_view description{};  ///< for its help, which wraps it; a line end separates paragraphs
  /// Whether any node of the cluster gives the same result, so that another one may take the place of one that is down.
  bool any_node = false;
  std::string_view label{};  ///< label in the list of commands, if not the name: "nodes [NODE]"
  bool prints_list = false;  ///< it accepts -o csv
  /// Without selectors it is about the node that it connects to, so the other coordinator must not take that node's place.
  bool is_about_its_node = false;
};

[[nodiscard]] std::span<const Command> commands();
[[nodiscard]] std::span<const SharedOption> shared_options() noexcept;

/// All options of `command`: its own, then the shared ones.
[[nodiscard]] std::vector<const Option*> options_of(const Command& command);

/// "service reload": a subcommand's name with that of its group.
[[nodiscard]] std::string full_name(const Command& command);

/// The command of this name ("nodes", "service reload"), or null.
[[nodiscard]] const Command* find_command(std::string_view full_name);

}  // namespace p2p
