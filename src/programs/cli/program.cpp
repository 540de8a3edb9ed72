#include "cli/program.hpp"

#include <algorithm>
#include <cstring>

#include <fmt/format.h>

#include "cli/command_line/command.hpp"
#include "cli/command_line/completion.hpp"
#include "cli/command_line/corrected_line.hpp"
#include "cli/command_line/help.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/command_line/node_files.hpp"
#include "cli/command_line/parser.hpp"
#include "cli/commands/deploy/idle_deploy.hpp"
#include "cli/commands/services/develop.hpp"
#include "cli/commands/upgrade/upgrade_machine.hpp"
#include "cli/connection/named_objects.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/errors.hpp"
#include "cli/tasks.hpp"

namespace p2p {
namespace {

bool has_option(const Invocation& args, std::string_view key) {
  if (args.command == nullptr) return false;
  for (const Option* option : options_of(*args.command))
    if (option->key() == key) return args.has(key);
  return false;
}

ColourMode colour_mode(const Invocation& args, const ClientEnvironment& environment) {
  if (has_option(args, "color")) {
    if (args.text("color") == "always") return ColourMode::always;
    if (args.text("color") == "never") return ColourMode::never;
    return ColourMode::automatic;
  }
  if (environment.no_color) return ColourMode::never;
  return environment.force_color ? ColourMode::always : ColourMode::automatic;
}

/// Applies the options that all commands have: colour and output format.
Result<void> apply_common_options(const Invocation& args, CliContext& cli) {
  cli.terminal.set_colour(colour_mode(args, cli.environment));
  if (args.command == nullptr || (args.command->option_sets & output_options) == 0) return {};
  if (has_option(args, "output")) {
    // A command may have further formats of its own.
    cli.output = parse_output_format(args.text("output")).value_or(OutputFormat::table);
  } else if (!cli.environment.output.empty()) {
    const auto output = parse_output_format(cli.environment.output);
    if (!output)
      return fail(Errc::invalid_params,
                  "P2P_OUTPUT: '" + cli.environment.output + "' is not an output format",
                  Value{{"hint", "set P2P_OUTPUT to table, wide, json, yaml, ndjson, name or csv"}});
    cli.output = *output;
  }
  if (cli.output != OutputFormat::csv || args.command->prints_list) return {};
  cli.output = OutputFormat::table;  // P2P_OUTPUT is a preference for all commands
  if (!has_option(args, "output")) return {};
  return fail(Errc::invalid_params,
              fmt::format("-o csv: the command {} does not print a list", full_name(*args.command)),
              Value{{"hint", "use -o json"}});
}

/// The result may not be what somebody expects who has named a node.
void note_unused_options(const Invocation& args, CliContext& cli) {
  for (const char* key : {"coord", "context", "token", "token-file", "output"})
    if (!args.values_of(key).empty() &&
        std::ranges::none_of(options_of(*args.command),
                             [&](const Option* option) { return option->key() == key; }))
      cli.terminal.note(
          fmt::format("--{} has no effect with the command {}\n", key, full_name(*args.command)));
}

/// The look-up and the command each connect, and a pipe can be read only once.
void read_token_once(ParsedCommandLine& line, Invocation& literal) {
  const std::vector<std::string> file = literal.values_of("token-file");
  if (file.empty() || !literal.values_of("token").empty()) return;
  const Result<Secret> token = read_token_file(file.back());
  if (!token) return;  // reported when the command connects
  for (Invocation* args : {&line.invocation, &literal})
    args->set_values("token", {std::string(token->reveal())});
}

/// An object that is named like the verb of an alias keeps the meaning that the line has without the alias.
void prefer_existing_object(ParsedCommandLine& line, CliContext& cli) {
  if (!line.literal) return;
  read_token_once(line, *line.literal);
  const Result<bool> exists = names_existing_object(*line.literal, cli);
  if (!exists) {
    line.error = exists.error();
  } else if (*exists) {
    line.invocation = *line.literal;
    line.error.reset();
  }
}

Result<int> dispatch(Invocation& args, CliContext& cli) {
  if (args.version && args.command == nullptr) {
    Invocation version;
    version.command = find_command("version");
    return version.command->run(version, cli);
  }
  if (args.help || args.command == nullptr || args.command->run == nullptr) {
    const std::string text = args.command == nullptr ? top_help() : command_help(*args.command);
    args.help ? cli.terminal.out(text) : cli.terminal.err(text);
    return args.help ? 0 : exit_usage;
  }
  cli.terminal.set_quiet(has_option(args, "quiet"));
  note_unused_options(args, cli);
  if (auto expanded = expand_node_files(args); !expanded) return fail(expanded.error());
  return args.command->run(args, cli);
}

}  // namespace

int run_program(const std::vector<std::string>& words, CliContext& cli) {
  if (!words.empty() && words.front() == describe_verb) return describe_library(words);
  if (!words.empty() && words.front() == task_verb)
    return run_task(std::span(words).subspan(1), task_kinds(), cli.clock);
  if (!words.empty() && words.front() == upgrade_machine_verb)
    return print_error(cli.terminal, cli.output,
                       exec_packaged_program("upgrade", std::span(words).subspan(1)));
  if (!words.empty() && words.front() == patch_machine_verb)
    return print_error(cli.terminal, cli.output, exec_packaged_program("patch", std::span(words).subspan(1)));
  if (!words.empty() && words.front() == "__complete") return run_completion(words, cli);
  ParsedCommandLine result = parse_command_line(words);
  prefer_existing_object(result, cli);
  if (auto prepared = apply_common_options(result.invocation, cli); !prepared && !result.error)
    result.error = prepared.error();
  if (const Command* const command = result.invocation.command;
      result.error && command != nullptr && command->name == "deploy")
    IdleDeploy(cli).mark();
  if (result.error) return print_error(cli.terminal, cli.output, *result.error);
  cli.terminal.err(result.warning);
  const Result<int> code = dispatch(result.invocation, cli);
  // `| head` interrupts a command without being an error, but hides no failure.
  const bool is_interrupted = code ? *code == exit_interrupted : code.error().code() == Errc::cancelled;
  if (cli.terminal.reader_has_gone() && is_interrupted) return 0;
  if (const int error_number = cli.terminal.out_error(); error_number != 0)
    return print_error(
        cli.terminal, OutputFormat::table,
        Error(Errc::internal, std::string("cannot write to standard output: ") + ::strerror(error_number)));
  if (code) return *code;
  Error error = code.error();
  if (const Command* const command = result.invocation.command)
    error = TypedLine(words, *command, full_name(*command)).with_options_in_hint(std::move(error));
  return print_error(cli.terminal, cli.output, error);
}

}  // namespace p2p
