#include "cli/command_line/unquoted_command.hpp"

#include <algorithm>
#include <utility>

#include "cli/command_line/command.hpp"
#include "model/method_path.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

using CommandWords = std::vector<std::string>;

bool is_method_path(const std::string& word) {
  return word.find_first_of("./") != word.npos && MethodPath::parse(word).has_value();
}

std::string quoted_line(std::span<const std::string> words) {
  std::string line = "p2p_admin";
  for (const std::string& word : words) {
    const std::size_t dashes =
        std::min(word.find_first_not_of('-'), word.size());  // of an option, which needs no quotes
    const std::string name = word.substr(dashes);
    line += ' ' + (name.empty() || shell_quote(name) == name ? word : shell_quote(word));
  }
  return line;
}

/// An option that only we can mean: `--timeout 5s`, but not `-h`, which many programs have.
bool is_long_option_of(const Command& command, const std::string& word) {
  const std::string_view name = std::string_view(word).substr(0, word.find('='));
  return name.starts_with("--") && name != "--help" &&
         std::ranges::any_of(options_of(command),
                             [&](const Option* option) { return option->key() == name.substr(2); });
}

bool is_selector(const std::string& word) {
  return word == "--node" || word == "--role" || word == "--tag" || word == "--service" ||
         word == "--label" || word == "--where";
}

/// The option of `command` that the word begins with: "--batch=2", "-y", "-ojson". Null for other words.
const Option* option_in(const Command& command, std::string_view word) {
  if (word.size() < 2 || !word.starts_with('-')) return nullptr;
  for (const Option* option : options_of(command)) {
    const bool is_it = word.starts_with("--") ? option->key() == word.substr(2, word.find('=') - 2)
                                              : option->names.starts_with(word.substr(0, 2));
    if (is_it) return option;
  }
  return nullptr;
}

bool takes_next_word(const Command& command, std::string_view word) {
  if (word.starts_with("--")) return !word.contains('=') && !option_in(command, word)->is_flag();
  for (std::size_t at = 1; at < word.size(); ++at) {  // -qo json
    const Option* option = option_in(command, std::string{'-', word[at]});
    if (option != nullptr && !option->is_flag()) return at + 1 == word.size();
  }
  return false;
}

}  // namespace

bool takes_parameters(const Command* command) {
  return command != nullptr && !command->arguments.empty() &&
         command->arguments.back().value_kind == ValueKind::parameter;
}

CommandWords join_after_dashes(CommandWords words) {
  const auto dashes = std::ranges::find(words, "--");
  const auto method = std::find_if(words.begin(), dashes, is_method_path);
  if (dashes == words.end() || method == dashes || dashes + 1 == words.end()) return words;
  if ((dashes + 1)->contains('=')) {
    words.erase(dashes);
    return words;
  }
  *dashes = join_words({dashes + 1, words.end()});
  words.erase(dashes + 1, words.end());
  return words;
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
  CommandWords corrected = words;
  corrected.insert(corrected.begin() + (first - words.begin()), "--");
  const std::string message =
      args.help ? "-h asks for the help of run, not of " + command.front() : line.error->message();
  args.help = false;
  line.error = Error(Errc::invalid_params, message, Value{{"hint", quoted_line(corrected)}});
}

void find_options_in_command(const CommandWords& words, ParsedCommandLine& line) {
  const Invocation& args = line.invocation;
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
  CommandWords corrected = words;
  corrected.insert(corrected.begin() + (first - words.begin()), "--");
  const std::string ours = option == words.end() ? "--" : *option;
  if (is_inside || has_more)
    line.error =
        Error(Errc::invalid_params,
              ours + " is inside the command that starts with " + *first +
                  ", but would be read as an option of run; nothing was run",
              Value{{"hint",
                     "put options first, separate several nodes with commas, and put the command after --: " +
                         quoted_line(corrected)}});
  else
    line.warning = "warning: " + ours + " was read as an option of run and is not passed to " + *first +
                   "\n"
                   "hint:  to pass it to the command, run: " +
                   quoted_line(corrected) + '\n';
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
  for (auto word = words.begin(); word != name; ++word)  // salt 'web-*' cmd.run ...
    if (!word->starts_with('-') && (word == words.begin() || !(word - 1)->starts_with("--"))) add_node(*word);
  auto rest = name + 1;
  if (*name == "ssh" && rest != words.end() && !rest->starts_with('-')) add_node(*rest++);
  const auto dashes = std::find(rest, words.end(), "--");
  if (dashes != words.end()) {
    line.insert(line.end(), rest, dashes);
    rest = dashes + 1;
  }
  for (; words.end() - rest > 2 && is_selector(*rest); rest += 2) line.insert(line.end(), rest, rest + 2);
  line.emplace_back("--");
  line.insert(line.end(), rest, words.end());
  return rest == words.end() ? quoted_line(line) + " COMMAND" : quoted_line(line);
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
  const auto method = std::ranges::find_if(words, is_method_path);
  if (method == words.end()) return {};
  CommandWords corrected = words;
  corrected.insert(corrected.begin() + (method - words.begin()), "call");
  return quoted_line(corrected);
}

std::string join_words(std::span<const std::string> words) {
  std::string text;
  for (const std::string& word : words) text += (text.empty() ? "" : " ") + word;
  return text;
}

}  // namespace p2p
