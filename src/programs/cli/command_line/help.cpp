#include "cli/command_line/help.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/command_line/aliases.hpp"
#include "cli/command_line/command.hpp"
#include "cli/output/cells.hpp"
#include "node/version.hpp"

namespace p2p {
namespace {

constexpr std::size_t width = 100, name_column = 23, option_column = 27, standard_column = 71;

constexpr std::pair<Group, std::string_view> groups[] = {{Group::run, "Run a node"},
                                                         {Group::develop, "Develop services"},
                                                         {Group::look, "Inspect the cluster"},
                                                         {Group::act, "Act on services and machines"},
                                                         {Group::set_up, "Set up and manage access"}};

/// In the order in which a newcomer needs them. Each is listed again in its group.
constexpr std::string_view first_commands[] = {"coordinator", "worker", "new",  "call", "setup",
                                               "deploy",      "status", "logs", "run",  "ui"};

constexpr std::string_view top_examples = R"(Examples
  p2p_admin coordinator --verbose
  p2p_admin worker --coord 127.0.0.1:8001 --port 8002
  p2p_admin new service shop
  p2p_admin deploy services/shop --role worker
  p2p_admin run --node 'web-*' -- uptime
  p2p_admin call system.get_system_metrics --node web-1
  p2p_admin broadcast system.get_system_info --role worker -o json | jq '.results[].result.hostname'
)";

constexpr std::string_view exit_code_help =
    R"(Exit statuses: 0 ok, 1 failed, 2 usage, 3 unreachable, 4 not allowed, 5 not found, 6 timeout,
               7 partly failed, 8 nothing matched, 78 node refused to start, 130 interrupted.

Nouns take the verbs ls, show and rm, as in 'p2p_admin nodes ls'. Changes take --dry-run.
Run 'p2p_admin help COMMAND' for the details of a command, or 'p2p_admin cheat' for more examples.
)";

/// `left`, then `right` starting at `column` and wrapped; `right` starts on a new line when `left` is too
/// long.
std::string entry(std::string_view left, std::string_view right, std::size_t column) {
  std::string text, line(left);
  if (!left.empty() && left.size() >= column) text = std::exchange(line, {}) + '\n';
  line.resize(column, ' ');
  while (!right.empty()) {
    std::string_view word = right.substr(0, right.find(' '));
    right.remove_prefix(word.size());
    const auto spaces = std::min(right.find_first_not_of(' '), right.size());
    if (line.size() + word.size() > width && line.find_first_not_of(' ') < line.size()) {
      text += line.substr(0, line.find_last_not_of(' ') + 1) + '\n';
      line.assign(column, ' ');
    }
    line += word;
    line.append(spaces, ' ');
    right.remove_prefix(spaces);
  }
  return text + line.substr(0, line.find_last_not_of(' ') + 1) + '\n';
}

/// "-o, --output FORMAT"; options without a short name are indented, so that the long names line up.
std::string option_names(const Option& option) {
  std::string text;
  for (const std::string_view name : split_text(option.names, ',')) {
    if (text.empty())
      text = name.starts_with("--") ? "      " : "  ";
    else
      text += ", ";
    text += name;
  }
  return option.value.empty() ? text : text + ' ' + std::string(option.value);
}

std::string option_entry(const Option& option) {
  std::string text = entry(option_names(option), option.purpose, option_column);
  if (option.default_value.empty()) return text;
  text.pop_back();
  const std::size_t last = text.size() - (text.rfind('\n') == text.npos ? 0 : text.rfind('\n') + 1);
  const std::string standard = fmt::format("[{}]", option.default_value);
  if (std::max(last + 1, standard_column) + standard.size() > width)
    return text + '\n' + std::string(option_column, ' ') + standard + '\n';
  text.append(last < standard_column ? standard_column - last : 1, ' ');
  return text + standard + '\n';
}

std::string shown_name(const Command& command) {
  if (!command.label.empty()) return std::string(command.label);
  return std::string(command.name);
}

std::string command_entry(const Command& command) {
  return entry("  " + shown_name(command), command.purpose, name_column);
}

std::string list_of_commands() {
  std::string text = "Start here (all commands follow, by topic)\n";
  for (const std::string_view name : first_commands) text += command_entry(*find_command(name));
  text += '\n';
  for (const auto& [group, title] : groups) {
    std::string rows;
    for (const Command& command : commands())
      if (command.group == group) rows += command_entry(command);
    if (!rows.empty()) text += fmt::format("{}\n{}\n", title, rows);
  }
  return text;
}

/// The options of all commands; the brief ones share the last line.
std::string list_of_shared_options() {
  std::string text, brief;
  for (const auto& [share, option, top] : shared_options()) {
    if (share == selector_options || top == SharedOption::HelpStyle::unlisted) continue;
    const std::string names = option_names(option);
    if (top == SharedOption::HelpStyle::line)
      text += option_entry(option);
    else
      brief += (brief.empty() ? "  " : "   ") + names.substr(names.find_first_not_of(' '));
  }
  return "Options for all commands\n" + text + brief + '\n';
}

std::string list_of_selectors() {
  std::string users, text;
  for (const Command& command : commands()) {
    const OptionSets shares =
        command.subcommands.empty() ? command.option_sets : command.subcommands.front().option_sets;
    if ((shares & selector_options) != 0) users += (users.empty() ? "" : ", ") + std::string(command.name);
  }
  if (users.empty()) return {};
  for (const auto& [share, option, top] : shared_options())
    if (share == selector_options && top != SharedOption::HelpStyle::unlisted) text += option_entry(option);
  return entry("Select nodes", '(' + users + ')', sizeof "Select nodes") + text + '\n';
}

std::string list_of_arguments(const Command& command) {
  std::string text;
  for (const Argument& argument : command.arguments)
    text += entry("  " + std::string(argument.name), argument.purpose, name_column);
  return text.empty() ? text : "\nArguments\n" + text;
}

std::string list_of_verbs(const Command& command) {
  std::string text;
  for (const Command& verb : command.subcommands)
    text += entry("  " + std::string(verb.name), verb.purpose, name_column);
  return text.empty() ? text : "\nCommands\n" + text;
}

std::string list_of_aliases(const Command& command) {
  const std::string name = full_name(command);
  std::string text;
  for (const Alias& alias : aliases())
    if (alias.noun == name || alias.command == name)
      text += entry("  " + alias.usage(), "the same as " + alias.meaning(), option_column);
  return text.empty() ? text : "\nAliases\n" + text;
}

std::string list_of_options(const Command& command) {
  std::string specific, common, selectors;
  for (const Option& option : command.options)
    if (!option.is_hidden) specific += option_entry(option);
  const std::vector<const Option*> all = options_of(command);  // without those that the command has itself
  for (const auto& [share, option, top] : shared_options())
    if (std::ranges::find(all, &option) != all.end())
      (share == selector_options ? selectors : common) += option_entry(option);
  if (!specific.empty()) specific = "\nOptions\n" + specific;
  if (!selectors.empty()) selectors = "\nSelect nodes\n" + selectors;
  return specific + selectors + "\nCommon options\n" + common;
}

std::string list_of_examples(const Command& command) {
  std::string text;
  for (const std::string_view example : command.examples) text += "  " + std::string(example) + '\n';
  return text.empty() ? text : "\nExamples\n" + text;
}

}  // namespace

std::string top_help() {
  return fmt::format(
      "p2p_admin {} - administration of distributed services\n\n"
      "Usage: p2p_admin <command> [options]\n\n{}{}\n{}{}\n{}",
      product_version, list_of_commands(), list_of_shared_options(), list_of_selectors(), top_examples,
      exit_code_help);
}

std::string usage_of(const Command& command) {
  std::string text = "p2p_admin " + full_name(command);
  if (!command.subcommands.empty()) text += command.run == nullptr ? " <command>" : " [<command>]";
  for (const Argument& argument : command.arguments) {
    const std::string name = std::string(argument.name) + (argument.takes_rest ? " ..." : "");
    text += argument.required ? ' ' + name : " [" + name + ']';
  }
  return text + " [options]";
}

std::string command_help(const Command& command) {
  std::string text =
      fmt::format("p2p_admin {} - {}\n\nUsage: {}\n", full_name(command), command.purpose, usage_of(command));
  for (const std::string_view paragraph : split_text(command.description, '\n'))
    text += '\n' + entry({}, paragraph, 0);
  return text + list_of_verbs(command) + list_of_aliases(command) + list_of_arguments(command) +
         list_of_options(command) + list_of_examples(command);
}

}  // namespace p2p
