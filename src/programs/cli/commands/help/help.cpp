// help, version: texts that need neither files nor a node.
#include "cli/command_line/help.hpp"

#include "cli/command_line/aliases.hpp"
#include "cli/command_line/command.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/command_line/suggestions.hpp"
#include "node/version.hpp"

namespace p2p {
namespace {

Result<int> show_version(const Invocation&, CliContext& cli) {
  const std::string version(product_version);
  const std::string commit(product_commit());
  Value document{{"name", "p2p_admin"}, {"version", version}, {"api", 1}};
  std::string line = "p2p_admin " + version;
  if (!commit.empty()) {
    document.set("commit", commit);
    line += " (commit " + commit + ')';
  }
  if (const std::string build(product_build()); !build.empty()) {
    document.set("build", build);
    line += " (" + build + " build; ./run build makes the faster release)";
  }
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, document);
  else
    cli.terminal.out(line + '\n');
  return 0;
}

Result<int> show_help(const Invocation& args, CliContext& cli) {
  std::string topic;
  for (const std::string& word : args.all("COMMAND")) topic += (topic.empty() ? "" : " ") + word;
  if (topic.empty()) return cli.terminal.out(top_help()), 0;
  if (const auto line = replace_alias(args.all("COMMAND"))) topic = line->alias->command;
  if (const Command* command = find_command(topic)) return cli.terminal.out(command_help(*command)), 0;
  std::vector<std::string> known;
  for (const Command& command : commands()) known.emplace_back(command.name);
  return fail(Errc::invalid_params, "no command " + topic,
              Value{{"hint", suggest(topic, std::move(known), "p2p_admin help")}});
}

}  // namespace

Command version_command() {
  return {.name = "version",
          .purpose = "show the version",
          .run = &show_version,
          .option_sets = message_options | output_options,
          .examples = {"p2p_admin version"}};
}

Command help_command() {
  return {.name = "help",
          .purpose = "list the commands, or show the help for one",
          .run = &show_help,
          .arguments = {{.name = "COMMAND",
                         .purpose = "the name of a command",
                         .takes_rest = true,
                         .value_kind = ValueKind::command}},
          .examples = {"p2p_admin help jobs retry"},
          .label = "help [COMMAND]"};
}

}  // namespace p2p
