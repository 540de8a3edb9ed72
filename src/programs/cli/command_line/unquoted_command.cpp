#include "cli/command_line/unquoted_command.hpp"

#include <algorithm>
#include <utility>

#include "cli/command_line/command.hpp"
#include "cli/command_line/corrected_line.hpp"
#include "model/method_path.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

using CommandWords = std::vector<std::string>;

bool is_method_path(const std::string& word) {
  return word.find_first_of("./") != word.npos && MethodPath::parse(word).has_value();
}

/// An option that only we can mean: `--timeout 5s`, but not `-h`, which many programs have.
bool is_long_option_of(const Command& command, const std::string& word) {
  const std::string_view name = std::string_view(word).substr(0, word.find('='));
  return name.starts_with("--") && name != "--help" &&
         std::ranges::any_of(options_of(command),
                             [&](const Option* option) { return option->key() == name.substr(2); });
}

/// The line with `--` before the shell command that begins at `first`. Long options of `run` move before the dashes, or
/// --dry-run and --context would lose their effect. Only `passed` stays in the command.
std::string divided_line(const CommandWords& words, CommandWords::const_iterator first,
                         std::string_view passed = {}) {
  const Command& run = *find_command("run");
  const auto dashes = std::find(first, words.end(), "--");
  CommandWords line(words.begin(), first), command{"--"};
  for (auto word = first; word != dashes; ++word) {
    if (*word == passed || !is_long_option_of(run, *word)) {
      command.push_back(*word);
      continue;
    }
    line.push_back(*word);
    if (takes_next_word(run, *word) && word + 1 != dashes) line.push_back(*++word);
  }
  if (command.size() > 1 || dashes == words.end()) line.insert(line.end(), command.begin(), command.end());
  line.insert(line.end(), dashes, words.end());
  if (line.back() == "--") line.emplace_back("COMMAND");
  return quoted_line(line);
}

/// Those after `--`, if a method is named before that.
std::span<const std::string> words_after_method(const CommandWords& words) {
  const auto dashes = std::ranges::find(words, "--");
  if (dashes == words.end() || std::none_of(words.begin(), dashes, is_method_path)) return {};
  return {dashes + 1, words.end()};
}

bool has_shell_syntax(const std::string& word) {
  return word.starts_with('#') || word.starts_with('~') ||
         word.find_first_of("\n'\"\\$`*?|&;<>()[") != std::string::npos;
}

bool is_split_by_shell(const std::string& word) {
  return word.empty() || word.find_first_of(" \t") != std::string::npos ||
         (word.contains('{') && (word.contains(',') || word.contains("..")));
}

}  // namespace

Result<std::string> shell_line(std::span<const std::string> words, std::string_view remedy) {
  if (words.size() < 2) return join_words(words);
  const auto unclear =
      is_split_by_shell(words.front()) ? words.begin() : std::ranges::find_if(words, has_shell_syntax);
  if (unclear == words.end()) return join_words(words);
  const std::string quote = "for the shell of the nodes to interpret it, quote the whole command as one word";
  return fail(
      Errc::invalid_params,
      "the argument " + shell_quote(*unclear) + " may be meant literally or as shell syntax; nothing was run",
      Value{{"hint", remedy.empty() ? quote : std::string(remedy) + "; " + quote}});
}

bool takes_parameters(const Command* command) {
  return command != nullptr && !command->arguments.empty() &&
         command->arguments.back().value_kind == ValueKind::parameter;
}

CommandWords join_after_dashes(CommandWords words) {
  const std::span<const std::string> rest = words_after_method(words);
  if (rest.empty()) return words;
  CommandWords joined(words.begin(), std::ranges::find(words, "--"));
  if (rest.front().contains('='))
    joined.insert(joined.end(), rest.begin(), rest.end());
  else
    joined.push_back(join_words(rest));
  return joined;
}

void find_unquoted_command(const CommandWords& words, ParsedCommandLine& line) {
  Invocation& args = line.invocation;
  if (!takes_parameters(args.command)) return;
  const CommandWords parameters = args.values_of(args.command->arguments.back().name);
  if (parameters.empty() || parameters.front().contains('=')) return;
  const auto method = std::ranges::find(words, args.text(args.command->arguments.front().name));
  const auto first = std::find(method, words.end(), parameters.front());
  const auto last = std::find_if(
      first, words.end(), [&](const std::string& word) { return is_long_option_of(*args.command, word); });
  const auto option =
      std::find_if(first, last, [](const std::string& word) { return word.starts_with('-'); });
  args.unquoted_command = join_words({first, last});
  if (option == last || (!line.error && !args.help)) return;
  CommandWords corrected(words.begin(), first);
  corrected.push_back(args.unquoted_command);
  corrected.insert(corrected.end(), last, words.end());
  const std::string message = args.help ? *option + " asks for the help of " + full_name(*args.command) +
                                              ", not of " + parameters.front()
                                        : line.error->message();
  args.help = false;
  line.error = Error(Errc::invalid_params, message, Value{{"hint", quoted_line(corrected)}});
}

void find_undivided_command(const CommandWords& words, ParsedCommandLine& line) {
  Invocation& args = line.invocation;
  if (args.command == nullptr || args.command->name != "run" || (!line.error && !args.help)) return;
  const CommandWords command = args.values_of("COMMAND");
  if (command.empty() || args.has("runbook") || std::ranges::find(words, "--") != words.end()) return;
  const auto verb = std::ranges::find(words, "run");
  const auto first = std::find(verb, words.end(), command.front());
  const std::string message =
      args.help ? "-h asks for the help of run, not of " + command.front() : line.error->message();
  args.help = false;
  line.error = Error(Errc::invalid_params, message, Value{{"hint", divided_line(words, first)}});
}

void find_options_in_command(const CommandWords& words, ParsedCommandLine& line) {
  const Invocation& args = line.invocation;
  if (!line.error && takes_parameters(args.command)) {
    const std::span<const std::string> rest = words_after_method(words);
    if (const auto joined = shell_line(rest); !joined && !rest.front().contains('='))
      line.error = joined.error();
  }
  if (line.error || args.command == nullptr || args.command->name != "run" || args.has("runbook")) return;
  auto first = words.end(), option = words.end(), word = words.begin();
  bool is_after_verb = false, is_inside = false;
  for (; word < words.end() && *word != "--"; ++word) {
    if (option_in(*args.command, *word) != nullptr) {
      if (first != words.end() && option == words.end()) option = word;
      if (takes_next_word(*args.command, *word) && word + 1 != words.end()) ++word;
    } else if (std::exchange(is_after_verb, true)) {
      first = std::min(first, word);
      is_inside = option != words.end();
    }
  }
  const bool has_more = words.end() - word > 1;
  if (first == words.end() || (option == words.end() && !has_more)) return;
  const std::string ours = option == words.end() ? "--" : *option;
  const std::string corrected = divided_line(words, first, has_more ? "" : ours);
  // A lone word before -- is usually a node. As a command, it would run on all of them.
  const bool may_be_node = has_more && !is_inside && first + 1 == std::min(option, word);
  // Many programs have -y, -q or -v too.
  const bool is_short_after_arguments = !ours.starts_with("--") && args.values_of("COMMAND").size() > 1;
  if (is_inside || has_more || is_short_after_arguments)
    line.error = Error(
        Errc::invalid_params,
        ours + " is inside the command that starts with " + *first +
            ", but would be read as an option of run; nothing was run",
        Value{{"hint",
               may_be_node
                   ? "to choose nodes, put --node before their names, separated by commas; put the whole "
                     "command after --"
                   : "put options first, separate several nodes with commas, and put the command after --: " +
                         corrected}});
  else
    line.warning = "warning: " + ours + " was read as an option of run and is not passed to " + *first +
                   "\n"
                   "hint:  to pass it to the command, run: " +
                   corrected + '\n';
}

std::string line_with_run(const CommandWords& words) {
  constexpr std::string_view names[] = {"exec", "cmd.run", "ssh", "cmd"};
  const auto name = std::ranges::find_if(
      words, [&](const std::string& word) { return std::ranges::find(names, word) != std::end(names); });
  if (name == words.end()) return {};
  CommandWords line{"run"};
  const auto add_node = [&](std::string_view node) {
    if (node != "*") line.insert(line.end(), {"--node", std::string(node.substr(node.find('@') + 1))});
  };
  const Command& run = *find_command("run");
  const bool has_dashes = std::find(name, words.end(), "--") != words.end();
  bool lacks_host = *name == "ssh";
  auto word = words.begin();
  for (; word != words.end() && *word != "--"; ++word) {
    if (word == name) continue;
    if (word->starts_with('-')) {
      const auto last = end_of_option(run, word, words.end());
      line.insert(line.end(), word, last);
      word = last - 1;
    } else if (word < name || std::exchange(lacks_host, false) || has_dashes) {
      add_node(*word);  // salt 'web-*' cmd.run ...
    } else {
      break;
    }
  }
  const auto command = line.insert(line.end(), word, words.end());
  return divided_line(line, command);
}

std::string line_with_family(const CommandWords& words) {
  constexpr std::pair<std::string_view, std::string_view> families[] = {
      {"restart", "unit"}, {"start", "unit"}, {"stop", "unit"}, {"rollback", "deploy"}};
  CommandWords line = words;
  std::erase(line, "systemctl");
  const auto verb =
      std::ranges::find_if(line, [](const std::string& word) { return !word.starts_with('-'); });
  if (verb == line.end()) return {};
  const auto family =
      std::ranges::find(families, *verb, &std::pair<std::string_view, std::string_view>::first);
  if (family == std::end(families) || (verb + 1 != line.end() && find_command(*(verb + 1)) != nullptr))
    return {};
  line.emplace(verb, family->second);
  return quoted_line(line);
}

std::string line_with_call(const CommandWords& words) {
  auto method = words.begin();
  while (method != words.end() && !is_method_path(*method))
    method = end_of_option(*find_command("call"), method, words.end());
  if (method == words.end()) return {};
  CommandWords corrected = words;
  corrected.insert(corrected.begin() + (method - words.begin()), "call");
  return quoted_line(corrected);
}

std::string join_words(std::span<const std::string> words) {
  if (words.size() == 1) return words.front();
  std::string text;
  for (const std::string& word : words)
    text += (text.empty() ? "" : " ") + (is_split_by_shell(word) ? shell_quote(word) : word);
  return text;
}

}  // namespace p2p
