// Generates docs/reference/commands.md from the table of commands, and fails when the page is stale.
#include <cctype>

#include <fmt/format.h>

#include "cli/command_line/aliases.hpp"
#include "cli/command_line/command.hpp"
#include "cli/command_line/help.hpp"
#include "cli/golden_test.hpp"

namespace p2p {
namespace {

constexpr std::string_view reference_head = R"(# Commands

<!-- Generated from the commands in src/programs/cli. To update it, run p2p_cli_test with P2P_GOLDEN_WRITE=1. -->

This page describes every command of `p2p_admin`. `p2p_admin help COMMAND` prints the same information.
Options that several commands accept are described once, under [Shared options](#shared-options).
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

std::string command_section(const Command& command, std::string_view heading) {
  std::string text = fmt::format("\n{} {}\n\n{}\n\n    {}\n", heading, full_name(command),
                                 sentence_of(command.purpose), usage_of(command));
  for (const std::string_view paragraph : split_text(command.description, '\n'))
    text += '\n' + markdown_text(paragraph) + '\n';
  if (command.run == nullptr) return text;

  std::string rows, shared_names;
  for (const Argument& argument : command.arguments) rows += table_row(argument.name, argument.purpose);
  for (const Option& option : command.options) rows += option_row(option);
  if (!rows.empty()) text += "\n| argument or option | description |\n| --- | --- |\n" + rows;
  const std::vector<const Option*> options = options_of(command);
  for (const Option* option : std::span(options).subspan(command.options.size()))
    shared_names += fmt::format("{}`--{}`", shared_names.empty() ? "" : ", ", option->key());
  text += "\nShared options: " + shared_names + ".\n\n";
  for (const std::string_view example : command.examples) text += fmt::format("    {}\n", example);
  return text;
}

std::string grammar_section() {
  std::string text(grammar_head);
  for (const Alias& alias : aliases()) text += table_row(alias.usage(), '`' + alias.meaning() + '`');
  return text;
}

std::string command_reference() {
  std::string index, shared_rows, sections;
  for (const Command& command : commands()) {
    index += fmt::format("| [`{0}`](#{0}) | {1} |\n", command.name, markdown_text(command.purpose));
    sections += command_section(command, "##");
    for (const Command& subcommand : command.subcommands) sections += command_section(subcommand, "###");
  }
  for (const SharedOption& entry : shared_options()) shared_rows += option_row(entry.option);
  return fmt::format(
      "{}\n| command | description |\n| --- | --- |\n{}{}\n## Shared options\n\n| option | description |\n| "
      "--- | --- |\n{}{}",
      reference_head, index, grammar_section(), shared_rows, sections);
}

TEST(Reference, the_page_of_commands_is_up_to_date) {
  test::expect_golden("../../../docs/reference/commands.md", command_reference());
}

}  // namespace
}  // namespace p2p
