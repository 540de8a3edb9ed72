// capabilities: describes all commands as one JSON document, for programs that call this one.
#include "cli/command_line/aliases.hpp"
#include "cli/command_line/command.hpp"
#include "cli/command_line/help.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "model/error_table.hpp"
#include "node/version.hpp"

namespace p2p {
namespace {

std::string_view group_name(Group group) {
  switch (group) {
    case Group::run: return "run";
    case Group::look: return "look";
    case Group::act: return "act";
    case Group::develop: return "develop";
    case Group::set_up: return "set_up";
  }
  return "";
}

Value split_list(std::string_view text, char separator) {
  Value items = Value::array();
  for (const std::string_view item : split_text(text, separator)) items.push_back(item);
  return items;
}

Value option_document(const Option& option) {
  Value document{{"names", split_list(option.names, ',')}, {"purpose", option.purpose}};
  if (!option.is_flag()) document.set("value", option.value);
  if (!option.default_value.empty()) document.set("default", option.default_value);
  if (!option.choices.empty()) document.set("choices", split_list(option.choices, '|'));
  if (option.is_hidden) document.set("hidden", true);
  if (option.repeatable) document.set("repeatable", true);
  return document;
}

Value command_document(const Command& command) {
  Value arguments = Value::array(), options = Value::array(), examples = Value::array();
  for (const Argument& argument : command.arguments)
    arguments.push_back(Value{{"name", argument.name},
                              {"purpose", argument.purpose},
                              {"required", argument.required},
                              {"many", argument.takes_rest}});
  for (const Option* option : options_of(command)) options.push_back(option_document(*option));
  for (const std::string_view example : command.examples) examples.push_back(example);
  return Value{{"name", full_name(command)},        {"group", group_name(command.group)},
               {"purpose", command.purpose},        {"usage", usage_of(command)},
               {"arguments", std::move(arguments)}, {"options", std::move(options)},
               {"examples", std::move(examples)},   {"csv", command.prints_list}};
}

Value alias_documents() {
  Value documents = Value::array();
  for (const Alias& alias : aliases())
    documents.push_back(Value{{"name", std::string(alias.noun) + ' ' + std::string(alias.verb)},
                              {"usage", "p2p_admin " + alias.usage()},
                              {"command", alias.command}});
  return documents;
}

Value command_documents() {
  Value documents = Value::array();
  for (const Command& command : commands()) {
    if (command.run != nullptr) documents.push_back(command_document(command));
    for (const Command& verb : command.subcommands) documents.push_back(command_document(verb));
  }
  return documents;
}

Value exit_code_names() {
  return Value{{"0", "ok"},
               {"1", "failed"},
               {"2", "usage"},
               {"3", "unreachable"},
               {"4", "not allowed"},
               {"5", "not found"},
               {"6", "timeout"},
               {"7", "partly failed"},
               {"8", "nothing matched"},
               {"78", "node refused to start"},
               {"130", "interrupted"}};
}

Value error_documents() {
  Value errors = Value::array();
  for (const ErrorEntry& entry : error_table())
    errors.push_back(
        Value{{"name", entry.name}, {"exit_code", entry.exit_code}, {"retry", entry.is_retryable}});
  return errors;
}

Value list_documents() {
  Value lists = Value::object();
  for (const ListLayout* layout : all_lists()) {
    Value columns = Value::array();
    for (const Column& column : layout->columns)
      columns.push_back(Value{{"title", column.title}, {"member", column.member}, {"wide", column.wide}});
    lists.set(layout->command, std::move(columns));
  }
  return lists;
}

Result<int> show_capabilities(const Invocation&, CliContext& cli) {
  const Value document{{"program", "p2p_admin"},          {"version", product_version},
                       {"commands", command_documents()}, {"formats", split_list(output_format_names, '|')},
                       {"lists", list_documents()},       {"exit_codes", exit_code_names()},
                       {"errors", error_documents()},     {"aliases", alias_documents()}};
  print_document(cli.terminal, cli.output, document);
  return 0;
}

}  // namespace

Command capabilities_command() {
  return {.name = "capabilities",
          .purpose = "describe all commands, options and exit statuses as JSON",
          .run = &show_capabilities,
          .option_sets = message_options | output_options,
          .examples = {"p2p_admin capabilities | jq .exit_codes"}};
}

}  // namespace p2p
