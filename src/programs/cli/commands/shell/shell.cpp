// shell: a login shell on a node, or the recording of an earlier one.
#include <cstdlib>

#include "cli/commands/shell/replay.hpp"
#include "cli/commands/shell/shell_client.hpp"
#include "cli/connection/as_user.hpp"
#include "cli/connection/one_node.hpp"

namespace p2p {
namespace {

Result<void> check_shell_options(const Invocation& args) {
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

Result<int> run_shell(const Invocation& args, CliContext& cli, NodeSession& session) {
  if (auto checked = check_shell_options(args); !checked) return fail(checked.error());
  P2PClient& client = session.client();
  const Result<std::string> node = one_live_node(client, args.text("NODE"));
  if (!node) return fail(node.error());
  if (args.has("replay")) return replay_shell(args, cli, client, *node);
  // A running shell keeps its account, whatever the context's default is now.
  ChannelAddress to{
      .node = *node, .kind = "shell", .user = args.has("attach") ? args.text("as") : as_user(args, session)};
  if (args.has("attach")) to.params.set("attach", args.text("attach"));
  const Result<ChannelAccess> access = client.channel_access(*node);
  Result<Channel> channel = access ? open_channel(*access, to) : fail(access.error());
  if (!channel) return fail(channel.error());
  return ShellClient(cli, session, std::move(to), local_term()).run(*std::move(channel));
}

}  // namespace

Command shell_command() {
  return {
      .name = "shell",
      .purpose = "open a shell on a node, or replay an earlier one",
      .run = &connected<run_shell, false>,
      .arguments = {{.name = "NODE",
                     .purpose = "the id or host name of the node",
                     .required = true,
                     .value_kind = ValueKind::node}},
      .options = {as_option,
                  {"--attach", "ID", "take over a shell of yours that is still open"},
                  {"--replay", "ID", "play the recording of the shell with this id, which `audit` shows"},
                  {"--speed", "N", "with --replay: play N times as fast", "1"},
                  {.names = "--save",
                   .value = "FILE",
                   .purpose = "with --replay: write the recording to a new .cast file instead; - is stdout",
                   .value_kind = ValueKind::file}},
      .option_sets = message_options | connection_options,
      .examples = {"p2p_admin shell web-3 --as root",
                   "p2p_admin shell web-3 --replay 5f1c9a0e7b3d2c48 --speed 4"},
      .description =
          "Opens a login shell. If the connection is lost, the shell keeps running and the command "
          "reconnects for "
          "up to 10 minutes. Type ~. at the beginning of a line to close it. Its output is recorded on the "
          "node.\n"
          "If stdin is not a terminal, the shell reads its commands from it, and all its output goes to "
          "stdout.\n"
          "Exits with the status of the shell, or with 255 if it was closed or lost. Requires the admin "
          "role, or a rule that allows it (see `allow`)."};
}

}  // namespace p2p
