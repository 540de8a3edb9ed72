// Generates docs/reference/commands.md from the table of commands, and fails when the page is stale.
#include <algorithm>
#include <cctype>
#include <map>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/command_line/aliases.hpp"
#include "cli/command_line/command.hpp"
#include "cli/command_line/help.hpp"
#include "cli/golden_test.hpp"

namespace p2p {
namespace {

constexpr std::string_view reference_head = R"(# Commands

<!-- Generated from the commands in src/programs/cli. To update it, run p2p_cli_test with P2P_GOLDEN_WRITE=1. -->

This page describes every command of `p2p_admin`. `p2p_admin help COMMAND` prints the same with examples.
Options that many commands accept are described once, under [Shared options](#shared-options).
`DUR` is a duration such as `500ms`, `30s`, `5m` or `1h30m`; a bare number means seconds.
)";

constexpr std::string_view grammar_head = R"(
## Grammar

* A command that acts on machines takes `--node`. If it acts on one, `drain --node web-1` is the same as `drain web-1`.
* A command that changes the cluster takes `--dry-run`.
* A list takes `-o csv`. `--sort` takes the titles of columns, as in `nodes --sort -cpu,node`.
* A noun takes `ls`, and `show` and `rm` where they make sense. The table has those that are aliases. If a node or service is
  itself named `ls`, `nodes ls` or `services ls` shows that object, so scripts should use the right column.

| alias | meaning |
| --- | --- |
)";

constexpr std::string_view shared_head = R"(
## Shared options

Each command names the shared options that it takes, apart from the general ones. An option in its own table replaces a shared one of
the same name.
)";

constexpr std::string_view option_table_head = "\n| option | description |\n| --- | --- |\n";

/// An option that so many commands declare alike is described with the shared ones.
constexpr int min_commands_to_share = 5;
/// A command refers to an earlier one if they have so many other options in common.
constexpr std::size_t min_options_to_refer = 3;

/// Escapes what Markdown would read as markup, except in code spans. A `|` ends a table cell even there.
std::string markdown_text(std::string_view text) {
  std::string escaped;
  bool is_code = false;
  for (const char c : text) {
    if (c == '`') is_code = !is_code;
    if (c == '|' || (!is_code && std::string_view("*<[").contains(c))) escaped += '\\';
    escaped += c;
  }
  return escaped;
}

std::string table_row(std::string_view name, std::string_view text) {
  return fmt::format("| {} | {} |\n", markdown_text(fmt::format("`{}`", name)), markdown_text(text));
}

std::string option_row(const Option& option) {
  std::string names;
  for (const std::string_view name : split_text(option.names, ','))
    names += fmt::format("{}{}", names.empty() ? "" : ", ", name);
  if (!option.is_flag()) names += fmt::format(" {}", option.value);
  const std::string fallback =
      option.default_value.empty() ? "" : fmt::format(" (default: {})", option.default_value);
  return table_row(names, std::string(option.purpose) + fallback);
}

std::string sentence_of(std::string_view purpose) {
  std::string text = markdown_text(purpose) + '.';
  text.front() = static_cast<char>(std::toupper(text.front()));
  return text;
}

std::string option_name(const Option& option) { return fmt::format("`--{}`", option.key()); }

std::string command_link(const Command& command) {
  std::string anchor = full_name(command);
  std::ranges::replace(anchor, ' ', '-');
  return fmt::format("[`{}`](#{})", full_name(command), anchor);
}

std::vector<const Command*> commands_in_page_order() {
  std::vector<const Command*> all;
  for (const Command& command : commands()) {
    all.push_back(&command);
    for (const Command& subcommand : command.subcommands) all.push_back(&subcommand);
  }
  return all;
}

std::vector<Option> shown_options(const Command& command) {
  std::vector<Option> options = command.options;
  std::erase_if(options, [](const Option& option) { return option.is_hidden; });
  return options;
}

/// The rows of the options that many commands declare alike, by key. A key has one row, so that a name identifies it.
std::map<std::string_view, std::string> frequent_option_rows() {
  std::map<std::string_view, std::map<std::string, int>> uses;
  for (const Command* command : commands_in_page_order())
    for (const Option& option : shown_options(*command)) ++uses[option.key()][option_row(option)];
  for (const SharedOption& entry : shared_options()) uses.erase(entry.option.key());
  std::map<std::string_view, std::string> rows;
  for (const auto& [key, counts] : uses) {
    const auto most = std::ranges::max_element(counts, {}, [](const auto& count) { return count.second; });
    if (most->second >= min_commands_to_share) rows[key] = most->first;
  }
  return rows;
}

bool is_frequent_option(const Option& option) {
  static const auto rows = frequent_option_rows();
  return rows.contains(option.key()) && rows.at(option.key()) == option_row(option);
}

/// The table of the page that has this option.
std::string_view shared_table_of(const SharedOption& entry) {
  if (entry.option_set == connection_options) return "connection";
  if (entry.option_set == selector_options) return "selectors";
  return entry.option_set == 0 || entry.option_set == message_options ? "general" : "other";
}

std::string shared_section() {
  std::map<std::string_view, std::string> rows;
  for (const SharedOption& entry : shared_options()) rows[shared_table_of(entry)] += option_row(entry.option);
  for (const auto& [key, row] : frequent_option_rows()) rows["other"] += row;
  std::vector<std::string> exceptions;
  for (const Command* command : commands_in_page_order())
    if (command->run != nullptr && (command->option_sets & message_options) == 0)
      exceptions.push_back(command_link(*command));
  return fmt::format(
      "{0}\n### General\n\nAll commands take `--help`, and all but {2} share the others.\n{1}{3}"
      "\n### Connection\n{1}{4}\n### Selectors\n{1}{5}\n### Other shared options\n{1}{6}",
      shared_head, option_table_head, fmt::join(exceptions, " and "), rows["general"], rows["connection"],
      rows["selectors"], rows["other"]);
}

std::string shared_options_line(const Command& command) {
  std::vector<std::string> names;
  if ((command.option_sets & connection_options) != 0) names.emplace_back("[connection](#connection)");
  if ((command.option_sets & selector_options) != 0) names.emplace_back("[selectors](#selectors)");
  const std::vector<const Option*> accepted = options_of(command);
  for (const SharedOption& entry : shared_options())
    if (shared_table_of(entry) == "other" && std::ranges::count(accepted, &entry.option) > 0)
      names.push_back(option_name(entry.option));
  for (const Option& option : shown_options(command))
    if (is_frequent_option(option)) names.push_back(option_name(option));
  return names.empty() ? "" : fmt::format("\nShared options: {}.\n", fmt::join(names, ", "));
}

std::string description_and_arguments(const Command& command) {
  std::string text = command.arguments.empty() ? "" : "\n";
  for (const Argument& argument : command.arguments)
    text += fmt::format("* `{}`: {}\n", argument.name, markdown_text(argument.purpose));
  for (const std::string_view paragraph : split_text(command.description, '\n'))
    text += '\n' + markdown_text(paragraph) + '\n';
  return text;
}

/// Writes the sections in the order of the page, and refers to earlier ones instead of repeating them.
class CommandSections {
 public:
  std::string next(const Command& command) {
    const std::string name = full_name(command);
    std::string text = fmt::format("\n{} {}\n", name == command.name ? "##" : "###", name);
    if (command.run == nullptr) return text + description_and_arguments(command);
    text += fmt::format("\n{}\n\n    {}\n", sentence_of(command.purpose), usage_of(command));
    if (const Command* twin = earlier_twin(command))
      return text + fmt::format("\nThe description and options of {} apply.\n", command_link(*twin));
    return text + description_and_arguments(command) + own_options(command) + shared_options_line(command);
  }

 private:
  /// An earlier command that differs only in its name and purpose, as `unit start` does from `unit stop`.
  const Command* earlier_twin(const Command& command) {
    if (command.description.empty()) return nullptr;
    std::string details = description_and_arguments(command) + shared_options_line(command);
    for (const Option& option : shown_options(command)) details += option_row(option);
    const auto [first, is_new] = by_details_.emplace(details, &command);
    return is_new ? nullptr : first->second;
  }

  std::string own_options(const Command& command) {
    const Command* model = nullptr;
    std::vector<std::string> referred;
    for (const auto& [earlier, table] : tables_) {
      std::vector<std::string> common;
      for (const Option& option : shown_options(command))
        if (table.contains(option_row(option))) common.push_back(option_name(option));
      if (common.size() < min_options_to_refer || common.size() <= referred.size()) continue;
      model = earlier;
      referred = std::move(common);
    }
    std::string rows;
    for (const Option& option : shown_options(command))
      if (!is_frequent_option(option) && std::ranges::count(referred, option_name(option)) == 0)
        rows += option_row(option);
    tables_.emplace_back(&command, rows);
    std::string text = rows.empty() ? "" : std::string(option_table_head) + rows;
    if (model != nullptr)
      text += fmt::format("\nOptions as for {}: {}.\n", command_link(*model), fmt::join(referred, ", "));
    return text;
  }

  std::map<std::string, const Command*> by_details_;
  std::vector<std::pair<const Command*, std::string>> tables_;
};

std::string command_index() {
  const std::map<Group, std::string_view> titles{{Group::run, "Run a node"},
                                                 {Group::develop, "Develop services"},
                                                 {Group::look, "Inspect the cluster"},
                                                 {Group::act, "Act on services and machines"},
                                                 {Group::set_up, "Set up and manage access"}};
  std::map<Group, std::vector<std::string>> links;
  for (const Command& command : commands()) links[command.group].push_back(command_link(command));
  std::string text = "\n";
  for (const auto& [group, names] : links)
    text += fmt::format("* {}: {}\n", titles.at(group), fmt::join(names, ", "));
  return text;
}

std::string grammar_section() {
  std::string text(grammar_head);
  for (const Alias& alias : aliases()) text += table_row(alias.usage(), '`' + alias.meaning() + '`');
  return text;
}

std::string command_reference() {
  std::string text = std::string(reference_head) + command_index() + grammar_section() + shared_section();
  CommandSections sections;
  for (const Command* command : commands_in_page_order()) text += sections.next(*command);
  return text;
}

TEST(Reference, the_page_describes_every_option_of_every_command) {
  const std::string page = command_reference();
  for (const Command* command : commands_in_page_order()) {
    if (command->run == nullptr) continue;
    for (const Option* option : options_of(*command))
      EXPECT_TRUE(option->is_hidden || page.contains(option_row(*option)))
          << full_name(*command) << " --" << option->key();
  }
}

TEST(Reference, the_page_of_commands_is_up_to_date) {
  test::expect_golden("../../../docs/reference/commands.md", command_reference());
}

}  // namespace
}  // namespace p2p
