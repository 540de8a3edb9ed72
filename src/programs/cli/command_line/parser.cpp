#include "cli/command_line/parser.hpp"

#include <deque>
#include <filesystem>
#include <optional>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "bridge/node_names.hpp"
#include "bridge/selector_checks.hpp"
#include "cli/command_line/aliases.hpp"
#include "cli/command_line/command.hpp"
#include "cli/command_line/corrected_line.hpp"
#include "cli/command_line/node_argument.hpp"
#include "cli/command_line/suggestions.hpp"
#include "cli/command_line/switch_value.hpp"
#include "cli/command_line/unquoted_command.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

/// One command as a CLI11 app, with its options and arguments.
struct CommandApp {
  CLI::App* app = nullptr;
  const Command* command = nullptr;  ///< null: the program itself
  std::vector<std::pair<const Option*, CLI::Option*>> options;
  std::vector<std::pair<const Argument*, CLI::Option*>> arguments;
};

const CLI::callback_t accept_any = [](const CLI::results_t&) { return true; };

void define_options(CommandApp& level, const std::vector<const Option*>& options) {
  for (const Option* option : options) {
    const std::string names(option->names);
    CLI::Option* made =
        option->is_flag() ? level.app->add_flag(names) : level.app->add_option(names, accept_any);
    made->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
    if (option->list) made->delimiter(',');
    level.options.emplace_back(option, made);
  }
}

/// Whether any name of the option is taken at this level: --coord of workers is another option.
bool has_name_of(const CommandApp& level, const Option& option) {
  return std::ranges::any_of(split_text(option.names, ','), [&](std::string_view name) {
    return level.app->get_option_no_throw(std::string(name)) != nullptr;
  });
}

/// Commands such as `context add` and `login` have some of these themselves, and a --token of theirs would mean more.
bool has_own_connection(const Command& command) {
  return std::ranges::any_of(command.options, [](const Option& option) {
    return option.key() == "coord" || option.key() == "context" || option.key() == "claim";
  });
}

/// Options for all commands are accepted also where they have no effect, so that scripts can add them to each command.
/// Not for nodes, where --coord would be another thing.
void accept_common_options(CommandApp& level) {
  const Command& command = *level.command;
  if ((command.option_sets & message_options) == 0) return;
  const OptionSets common = output_options | message_options | confirmation_options |
                            (has_own_connection(command) ? 0 : connection_options);
  std::vector<const Option*> unused;
  for (const SharedOption& entry : shared_options())
    if ((entry.option_set & common) != 0 && !has_name_of(level, entry.option))
      unused.push_back(&entry.option);
  define_options(level, unused);
}

void add_arguments(CommandApp& level) {
  for (const Argument& argument : level.command->arguments) {
    // Not its own name, which nobody sees here: newer versions of CLI11 refuse "key=value".
    CLI::Option* made =
        level.app->add_option("argument" + std::to_string(level.arguments.size()), accept_any);
    if (argument.takes_rest) made->allow_extra_args();
    made->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
    level.arguments.emplace_back(&argument, made);
  }
}

/// Builds the CLI11 apps from the table of commands and reads the command line with them.
class CommandLineParser {
 public:
  CommandLineParser();
  /// Call it only once.
  ParsedCommandLine parse(std::vector<std::string> words);

 private:
  void add(CLI::App& parent, const Command& command);
  [[nodiscard]] CommandApp* parsed(CLI::App& parent);
  Result<void> collect_values(Invocation& args, const CommandApp& level) const;
  [[nodiscard]] Error unknown_word(const CommandApp& at, const std::string& extra) const;
  [[nodiscard]] Error unknown_option(const CommandApp& at, const std::string& word) const;

  CLI::App app_;
  std::deque<CommandApp> levels_;
  CommandApp* root_;
  std::vector<std::string> typed_;
};

CommandLineParser::CommandLineParser() {
  app_.set_help_flag();
  app_.require_subcommand(0, 1);
  root_ = &levels_.emplace_back(CommandApp{&app_, nullptr, {}, {}});
  std::vector<const Option*> shared;
  for (const SharedOption& entry : shared_options()) shared.push_back(&entry.option);
  define_options(*root_, shared);
  app_.add_flag("--version");
}

void CommandLineParser::add(CLI::App& parent, const Command& command) {
  CommandApp& level =
      levels_.emplace_back(CommandApp{parent.add_subcommand(std::string(command.name)), &command, {}, {}});
  level.app->set_help_flag();
  level.app->require_subcommand(0, command.subcommands.empty() ? 0 : 1);
  define_options(level, options_of(command));
  accept_common_options(level);
  add_arguments(level);
  for (const Command& verb : command.subcommands) add(*level.app, verb);
}

CommandApp* CommandLineParser::parsed(CLI::App& parent) {
  for (CommandApp& level : levels_)
    if (level.app->get_parent() == &parent && level.app->parsed()) return &level;
  return nullptr;
}

Result<void> check_choice(std::string_view name, std::string_view choices, const std::string& value) {
  if (choices.empty()) return {};
  std::vector<std::string> known;
  std::string listed;
  while (!choices.empty()) {
    known.emplace_back(choices.substr(0, choices.find('|')));
    choices.remove_prefix(std::min(choices.size(), known.back().size() + 1));
    if (known.back() == value || (known.back() == "warn" && value == "warning")) return {};
    listed += (listed.empty() ? "" : ", ") + known.back();
  }
  return fail(Errc::invalid_params, fmt::format("{}: '{}' is not one of {}", name, value, listed),
              Value{{"hint", suggest(value, known, "use one of the listed values")}});
}

/// `--node web-1,web-2`, as other tools have it. No id of a node has a comma.
void add_names(std::vector<std::string>& names, const std::string& list) {
  const std::vector<std::string> listed = split_node_names(list);
  names.insert(names.end(), listed.begin(), listed.end());
}

/// `--status suspected,off`, in the words that nodes of every release know.
Result<void> add_statuses(std::vector<std::string>& statuses, const Option& option, const std::string& list) {
  std::vector<std::string> words;
  add_names(words, list);
  for (const std::string& word : words) {
    if (auto checked = check_choice("--status", option.choices, word); !checked) return checked;
    if (word == "off")
      statuses.insert(statuses.end(), {"dead", "left"});
    else
      statuses.push_back(word);
  }
  return {};
}

/// An empty one is usually a shell variable that was not set.
Result<void> check_selector_option(const std::string& key, const std::string& value) {
  constexpr std::string_view others[] = {"label", "where", "tag", "service", "target", "from-label"};
  if (key == "node" || key == "from-node" || key == "status") return check_selector_list("--" + key, value);
  if (std::ranges::find(others, key) == std::ranges::end(others)) return {};
  return check_selector_value("--" + key, Value(value));
}

Result<void> CommandLineParser::collect_values(Invocation& args, const CommandApp& level) const {
  for (const auto& [option, made] : level.options) {
    if (made->count() == 0) continue;
    const std::string key(option->key());
    if (key == "help") args.help = true;
    if (option->is_flag()) {
      // CLI11 reads "--force=" as "--force".
      const bool is_empty = std::ranges::count(typed_, "--" + key + '=') > 0;
      const Result<bool> is_on =
          key == "dry-run" ? true : switch_value(key, is_empty ? "" : made->results().back());
      if (!is_on) return fail(is_on.error());
      args.set_values(key, *is_on ? std::vector<std::string>{"true"} : std::vector<std::string>());
      continue;
    }
    std::vector<std::string> values = option->repeatable ? args.values_of(key) : std::vector<std::string>();
    for (const std::string& value : made->results()) {
      if (auto checked = check_selector_option(key, value); !checked) return checked;
      if (key == "node" || key == "from-node") {
        add_names(values, value);
      } else if (key == "status") {
        if (auto added = add_statuses(values, *option, value); !added) return added;
      } else {
        if (auto checked = check_choice("--" + key, option->choices, value); !checked) return checked;
        values.push_back(value);
      }
    }
    args.set_values(key, std::move(values));
  }
  for (const auto& [argument, made] : level.arguments) {
    if (made->count() == 0) continue;
    for (const std::string& value : made->results())
      if (auto checked = check_choice(argument->name, argument->choices, value); !checked) return checked;
    args.set_values(argument->name, made->results());
  }
  return {};
}

std::string help_hint(const CommandApp& at) {
  return at.command == nullptr ? "p2p_admin help" : "p2p_admin help " + full_name(*at.command);
}

Error CommandLineParser::unknown_option(const CommandApp& at, const std::string& word) const {
  const std::string name = word.substr(0, word.find('='));
  std::vector<std::string> known;
  for (const auto& [option, made] : at.options)
    for (const std::string& each : made->get_lnames())
      if (!option->is_hidden || "--" + each == name) known.push_back("--" + each);
  if (at.command != nullptr && std::ranges::count(known, name) > 0)
    return Error(Errc::invalid_params, name + " is in the wrong place",
                 Value{{"hint", "put " + name + " directly after " + full_name(*at.command)}});
  std::string hint = suggest(name, known, help_hint(at));
  const bool takes_parameters = at.command != nullptr && !at.command->arguments.empty() &&
                                at.command->arguments.back().value_kind == ValueKind::parameter;
  const bool can_be_parameter =
      word.starts_with("--") && name != "--node" && (word.contains('=') || !name.substr(2).contains('-'));
  if (takes_parameters && name.starts_with("--all") && close_words(name, known).empty()) {
    hint = "to call a method on all nodes, use p2p_admin broadcast";
  } else if (name == "--param" && at.command == find_command("run")) {
    hint = "omit --param, as in: run --runbook NAME PARAMETER=VALUE";
  } else if (takes_parameters && can_be_parameter) {
    const std::string parameter = "write " + word.substr(2) + (word.contains('=') ? "" : "=VALUE");
    hint = close_words(name, known).empty()
               ? parameter
               : hint + "; to pass it as a parameter of the method, " + parameter;
  }
  return Error(Errc::invalid_params, "unknown option " + name, Value{{"hint", std::move(hint)}});
}

/// Other tools have such words for lists: `get nodes`, `service list`.
bool is_listing_verb(std::string_view word) {
  return word == "get" || word == "list" || word == "ls" || word == "show" || word == "describe";
}

/// What may be meant by `unit nginx restart` and `logs web-2`.
std::string corrected_line(const CommandApp& at, const std::vector<std::string>& typed) {
  const auto is_missing = [](const auto& argument) {
    return argument.first->required && argument.second->count() == 0;
  };
  const TypedLine line(typed, *at.command, full_name(*at.command));
  if (std::ranges::any_of(at.arguments, is_missing)) return line.corrected(line.arguments());
  const bool chooses_nodes =
      std::ranges::any_of(at.options, [](const auto& option) { return option.first->key() == "node"; });
  if (!at.arguments.empty() || !chooses_nodes || line.arguments().empty()) return help_hint(at);
  std::vector<std::string> nodes;
  for (const std::string& node : line.arguments()) nodes.insert(nodes.end(), {"--node", node});
  return line.corrected(nodes);
}

/// What is meant by `service list`, `runbook get NAME` and `runbook run NAME`; else empty.
std::string line_for_unknown_verb(const std::string& family, const std::string& verb,
                                  const std::vector<std::string>& typed) {
  const bool starts_runbook = family == "runbook" && (verb == "run" || verb == "start");
  const Command* meant = starts_runbook ? find_command("run") : nullptr;
  if (is_listing_verb(verb)) meant = find_command(family == "runbook" ? "runbook ls" : family + 's');
  if (meant == nullptr) return {};
  const TypedLine line(typed, *meant, family + ' ' + verb);
  std::vector<std::string> arguments = line.arguments();
  if (starts_runbook && arguments.empty()) arguments.emplace_back("NAME");
  if (starts_runbook) arguments.insert(arguments.begin(), "--runbook");
  return line.corrected(arguments);
}

Error CommandLineParser::unknown_word(const CommandApp& at, const std::string& extra) const {
  const std::span<const Command> available =
      at.command == nullptr ? commands() : std::span(at.command->subcommands);
  if (at.command == find_command("notify set"))  // the word may be a secret URL
    return Error(
        Errc::invalid_params, "notify set: unexpected argument after the name",
        Value{{"hint", "enter the URL at the prompt, or read it from a file by appending < url.txt"}});
  if (available.empty())
    return Error(Errc::invalid_params, "unexpected argument " + extra,
                 Value{{"hint", corrected_line(at, typed_)}});
  // In `deploy rolback web` the first word was taken as the folder that `deploy` expects.
  const bool has_argument = !at.arguments.empty() && at.arguments.front().second->count() > 0;
  const std::string word = has_argument ? at.arguments.front().second->results().front() : extra;
  const std::string family = at.command == nullptr ? "" : full_name(*at.command) + ' ';
  if (at.command != nullptr)
    if (const std::string line = line_for_unknown_verb(full_name(*at.command), word, typed_); !line.empty())
      return Error(Errc::invalid_params, "unknown command " + family + word, Value{{"hint", line}});
  std::vector<std::string> known;
  for (const Command& command : available) known.push_back(family + std::string(command.name));
  for (const Alias& alias : aliases())
    if (at.command != nullptr && alias.noun == at.command->name)
      known.push_back(family + std::string(alias.verb));
  return Error(Errc::invalid_params, "unknown command " + family + word,
               Value{{"hint", suggest(family + word, known, help_hint(at))}});
}

/// Replaces CLI11's message "--port: 1 required TEXT missing".
std::string missing_value_text(const CLI::ParseError& error) {
  const std::string_view text = error.what();
  return std::string(text.substr(0, text.find(':'))) + " needs a value";
}

/// An error for an option that was given before a command which does not have it.
std::optional<Error> misplaced_option(const CommandApp& root, const CommandApp& at) {
  for (const auto& [option, made] : root.options) {
    if (made->count() == 0 || at.command == nullptr) continue;
    const auto has = [&](const auto& entry) { return entry.first->key() == option->key(); };
    if (std::ranges::none_of(at.options, has))
      return Error(Errc::invalid_params,
                   fmt::format("{} has no option --{}", full_name(*at.command), option->key()),
                   Value{{"hint", help_hint(at)}});
  }
  return std::nullopt;
}

ParsedCommandLine CommandLineParser::parse(std::vector<std::string> words) {
  // Defining all commands would take longer than running most of them. CLI11 also accepts "--command.option".
  for (const Command& command : commands())
    if (std::ranges::any_of(words, [&](const std::string& word) { return word.contains(command.name); }))
      add(app_, command);
  ParsedCommandLine result;
  typed_ = words;
  std::ranges::reverse(words);  // CLI11 expects them reversed
  std::optional<std::string> syntax_error;
  try {
    app_.parse(words);
  } catch (const CLI::ExtrasError&) {
  } catch (const CLI::ArgumentMismatch& error) {
    syntax_error = missing_value_text(error);
  } catch (const CLI::ParseError& error) {
    syntax_error = error.what();
  }
  std::vector<const CommandApp*> path{root_};
  for (CommandApp* next = parsed(app_); next != nullptr; next = parsed(*next->app)) path.push_back(next);
  const CommandApp& at = *path.back();
  Invocation& args = result.invocation;
  args.command = at.command;
  args.version = app_.count("--version") > 0;
  for (const CommandApp* level : path)
    if (auto collected = collect_values(args, *level); !collected && !result.error)
      result.error = collected.error();
  // Earlier releases made a dry run whatever the value was, so no value may turn that line into a change.
  for (const std::string_view word : typed_)
    if (word.starts_with("--dry-run=") && !args.values_of("dry-run").empty() &&
        !switch_value("dry-run", word.substr(word.find('=') + 1)).value_or(false))
      result.warning =
          "note: --dry-run ignores its value, so this is a dry run; omit it to make the change\n";
  std::vector<std::string> extras = app_.remaining(true);
  // CLI11 reads what follows `--` as arguments, but lists the dashes as unused. A list of arguments would swallow a
  // later --dry-run, so there they remain an error.
  if (!extras.empty() && extras.front() == "--" && !at.arguments.empty() &&
      !at.arguments.back().first->takes_rest)
    extras.erase(extras.begin());
  if (!extras.empty())
    result.error = extras.front().starts_with('-') ? unknown_option(at, extras.front())
                                                   : unknown_word(at, extras.front());
  else if (syntax_error)
    result.error = Error(Errc::invalid_params, *syntax_error, Value{{"hint", help_hint(at)}});
  else if (const auto misplaced = misplaced_option(*root_, at); misplaced && !result.error)
    result.error = misplaced;
  return result;
}

/// `get nodes`, `list services` and `describe node web-1` as `nodes`, `services` and `nodes web-1`. Only for commands
/// that look; others keep their error.
std::optional<std::vector<std::string>> without_verb(std::vector<std::string> words) {
  const auto verb = std::ranges::find_if(words, is_listing_verb);
  if (verb == words.end() || verb + 1 == words.end()) return std::nullopt;
  const bool is_first = std::none_of(words.begin(), verb,
                                     [](const std::string& word) { return find_command(word) != nullptr; });
  std::string& noun = *(verb + 1);
  for (const std::string& name : {noun + 's', noun})
    if (const Command* command = find_command(name);
        is_first && command != nullptr && command->group == Group::look) {
      noun = name;
      words.erase(verb);
      return words;
    }
  return std::nullopt;
}

/// An example has options of its own, so it is offered only if none were typed.
std::string line_with_arguments(const Invocation& args, const std::vector<std::string>& typed) {
  const Command& command = *args.command;
  const TypedLine line(typed, command, full_name(command));
  if (!line.has_options() && !command.examples.empty()) return std::string(command.examples.front());
  std::vector<std::string> arguments = line.arguments();
  for (const Argument& argument : command.arguments)
    if (argument.required && !args.has(argument.name)) arguments.emplace_back(argument.name);
  return line.corrected(arguments);
}

/// Adds an error when a required argument is missing.
void check_required_arguments(const std::vector<std::string>& typed, ParsedCommandLine& result) {
  const Invocation& args = result.invocation;
  if (result.error || args.command == nullptr || args.help) return;
  for (const Argument& argument : args.command->arguments)
    if (argument.required && !args.has(argument.name))
      result.error = Error(Errc::invalid_params,
                           fmt::format("{}: {} is missing", full_name(*args.command), argument.name),
                           Value{{"hint", line_with_arguments(args, typed)}});
}

/// `run [options] -- COMMAND`: nothing behind the dashes is ours. None for all other lines.
std::optional<ParsedCommandLine> parse_run(const std::vector<std::string>& typed) {
  const auto dashes = std::ranges::find(typed, "--");
  if (dashes == typed.end() || std::find(typed.begin(), dashes, "run") == dashes) return std::nullopt;
  ParsedCommandLine result = CommandLineParser().parse({typed.begin(), dashes});
  Invocation& args = result.invocation;
  if (args.command == nullptr || args.command->name != "run") return std::nullopt;
  std::vector<std::string> command = args.values_of("COMMAND");
  command.insert(command.end(), dashes + 1, typed.end());
  args.set_values("COMMAND", std::move(command));
  find_options_in_command(typed, result);
  return result;
}

/// `runbook set NAME [options] -- COMMAND`. Without the dashes, the saved command could lose an option such as -y.
std::optional<ParsedCommandLine> parse_runbook_set(const std::vector<std::string>& typed) {
  const auto dashes = std::ranges::find(typed, "--");
  if (std::find(typed.begin(), dashes, "runbook") == dashes) return std::nullopt;
  ParsedCommandLine result = CommandLineParser().parse({typed.begin(), dashes});
  Invocation& args = result.invocation;
  if (args.command != find_command("runbook set")) return std::nullopt;
  if (args.has("COMMAND") && !result.error)
    result.error = Error(Errc::invalid_params, "unexpected argument " + args.all("COMMAND").front(),
                         Value{{"hint", "put -- before the command, and quote the value of --cron"}});
  if (dashes != typed.end()) args.set_values("COMMAND", {dashes + 1, typed.end()});
  check_required_arguments(typed, result);
  return result;
}

/// Before `deploy scale NAME COPIES` existed, `deploy scale [options]` deployed the folder `scale`. Such a line still does.
std::optional<ParsedCommandLine> parse_deploy_of_scale_folder(const std::vector<std::string>& typed,
                                                              const ParsedCommandLine& as_verb) {
  const Invocation& args = as_verb.invocation;
  if (args.command == nullptr || args.command->name != "scale" || args.help) return std::nullopt;
  if (std::error_code error; !std::filesystem::is_directory("scale", error)) return std::nullopt;
  for (std::size_t at = 0; at < typed.size(); ++at) {
    if (typed[at] != "scale") continue;
    std::vector<std::string> words = typed;
    words[at] = "./scale";
    ParsedCommandLine result = CommandLineParser().parse(std::move(words));
    if (!result.error && result.invocation.command == find_command("deploy")) return result;
  }
  return std::nullopt;
}

ParsedCommandLine parse_without_aliases(const std::vector<std::string>& typed) {
  if (std::optional<ParsedCommandLine> run = parse_run(typed)) return *std::move(run);
  if (std::optional<ParsedCommandLine> set = parse_runbook_set(typed)) return *std::move(set);
  std::vector<std::string> words = typed;
  ParsedCommandLine result = CommandLineParser().parse(words);
  if (auto of_folder = parse_deploy_of_scale_folder(typed, result)) result = *std::move(of_folder);
  if (takes_parameters(result.invocation.command)) {
    words = join_after_dashes(typed);
    if (words != typed) result = CommandLineParser().parse(words);
  }
  if (result.error)
    if (const auto plain = without_verb(words)) {
      ParsedCommandLine understood = CommandLineParser().parse(*plain);
      if (!understood.error) result = std::move(understood);
    }
  if (result.error && result.invocation.command == nullptr) {
    std::string line = line_with_run(typed);
    if (line.empty()) line = line_with_family(typed);
    if (line.empty()) line = line_with_call(words);
    if (!line.empty()) result.error->with("hint", line);
  }
  find_unquoted_command(words, result);
  find_undivided_command(typed, result);
  find_options_in_command(typed, result);
  if (!result.error && result.invocation.command != nullptr)
    if (auto taken = take_node_option(result.invocation); !taken) result.error = taken.error();
  check_required_arguments(typed, result);
  return result;
}

}  // namespace

ParsedCommandLine parse_command_line(const std::vector<std::string>& words) {
  ParsedCommandLine literal = parse_without_aliases(words);
  const std::optional<AliasedLine> line = replace_alias(words);
  if (!line) return literal;
  ParsedCommandLine result = parse_without_aliases(line->words);
  if (result.invocation.help) return result;
  if (!result.error)
    if (auto applied = apply_verb(*line->alias, result.invocation); !applied) result.error = applied.error();
  if (!literal.error) result.literal = std::move(literal.invocation);
  return result;
}

}  // namespace p2p
