// shell: a login shell on a node, a shell in a service's environment, or the recording of an earlier one.
#include <cstdlib>

#include "base/log/log_line.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/commands/shell/replay.hpp"
#include "cli/commands/shell/shell_client.hpp"
#include "cli/connection/as_user.hpp"
#include "cli/connection/in_service.hpp"
#include "cli/connection/one_node.hpp"

namespace p2p {
namespace {

constexpr const char* shell_example = "p2p_admin shell web-3 --as root";

Result<void> check_shell_options(const Invocation& args) {
  if (args.has("in") && (args.has("attach") || args.has("replay")))
    return fail(Errc::invalid_params,
                "--in cannot be combined with --attach or --replay, because it opens a new shell");
  if (args.has("in") && args.has("as"))
    return fail(Errc::invalid_params, "--in and --as exclude each other; give only one of them");
  if (args.has("in") && args.text("in").empty())
    return fail(Errc::invalid_params, "--in: expected the name of a service, such as shop");
  if (!args.has("in") && !args.has("NODE"))
    return fail(Errc::invalid_params, "shell: NODE is missing", Value{{"hint", shell_example}});
  if (args.has("replay") && (args.has("attach") || args.has("as")))
    return fail(Errc::invalid_params,
                "--replay cannot be combined with --as or --attach, because it opens no shell");
  if (!args.has("replay") && (args.has("save") || args.has("speed")))
    return fail(Errc::invalid_params, "--save and --speed apply to a recording: add --replay ID");
  return {};
}

std::string local_term() {
  const char* const term = std::getenv("TERM");  // NOLINT(concurrency-mt-unsafe): there is one thread
  return term == nullptr || *term == '\0' ? "dumb" : term;
}

Result<std::string> shell_node(const Invocation& args, P2PClient& client) {
  if (args.has("NODE")) return one_live_node(client, args.text("NODE"));
  const Result<std::string> chosen = ask_machine_with_service(client, args.text("in"));
  if (!chosen) return fail(chosen.error());
  return one_live_node(client, *chosen);
}

ChannelAddress shell_address(const Invocation& args, const NodeSession& session, const std::string& node) {
  if (args.has("in")) return {.node = node, .kind = "shell.in", .params = Value{{"in", args.text("in")}}};
  if (!args.has("attach")) return {.node = node, .kind = "shell", .user = as_user(args, session)};
  // A running shell keeps its account, whatever the context's default is now.
  return {.node = node,
          .kind = "shell",
          .user = args.text("as"),
          .params = Value{{"attach", args.text("attach")}}};
}

Result<int> run_shell(const Invocation& args, CliContext& cli, NodeSession& session) {
  P2PClient& client = session.client();
  const Result<std::string> node = shell_node(args, client);
  if (!node) return fail(node.error());
  if (args.has("replay")) return replay_shell(args, cli, client, *node);
  if (args.has("in")) {
    const std::string what = "shell --in " + args.text("in") + " on " + *node;
    if (auto agreed = confirm(args, cli, session, escape_control(what)); !agreed) return fail(agreed.error());
  }
  if (!args.has("NODE")) cli.terminal.note("opening a shell on " + escape_control(*node) + '\n');
  ChannelAddress to = shell_address(args, session, *node);
  const Result<ChannelAccess> access = client.channel_access(*node);
  Result<Channel> channel = access ? open_channel(*access, to) : fail(access.error());
  if (!channel) return fail(channel.error());
  return ShellClient(cli, session, std::move(to), local_term()).run(*std::move(channel));
}

Result<int> check_and_run_shell(const Invocation& args, CliContext& cli) {
  if (auto checked = check_shell_options(args); !checked) return fail(checked.error());
  return connected<run_shell, false>(args, cli);
}

}  // namespace

Command shell_command() {
  return {
      .name = "shell",
      .purpose = "open a shell on a node, or replay an earlier one",
      .run = &check_and_run_shell,
      .arguments = {{.name = "NODE",
                     .purpose = "the id or host name of the node; optional with --in",
                     .value_kind = ValueKind::node}},
      .options = {as_option,
                  in_option,
                  {"--attach", "ID", "take over a shell of yours that is still open"},
                  {"--replay", "ID", "play the recording of the shell with this id, which `audit` shows"},
                  {"--speed", "N", "with --replay: play N times as fast", "1"},
                  {.names = "--save",
                   .value = "FILE",
                   .purpose = "with --replay: write the recording to a new .cast file instead; - is stdout",
                   .value_kind = ValueKind::file}},
      .option_sets = message_options | connection_options | confirmation_options,
      .examples = {shell_example, "p2p_admin shell --in shop",
                   "p2p_admin shell web-3 --replay 5f1c9a0e7b3d2c48 --speed 4"},
      .description =
          "Opens a login shell. If the connection is lost, the shell keeps running and the command "
          "reconnects for "
          "up to 10 minutes. Type ~. at the beginning of a line to close it. Its output is recorded on the "
          "node.\n"
          "With --in, the shell has a service's environment instead of a login, and that service's secrets "
          "are masked. Only such a shell asks for confirmation in a protected context.\n"
          "If stdin is not a terminal, the shell reads its commands from it, and all its output goes to "
          "stdout.\n"
          "Exits with the status of the shell, or with 255 if it was closed or lost. Requires the admin "
          "role, or a rule that allows it (see `allow`)."};
}

}  // namespace p2p
