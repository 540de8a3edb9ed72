// service accept-loss | move: an administrator's decisions about a copy and its data.
#include <fmt/format.h>

#include "cli/cli_context.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/deploy/deployment_lines.hpp"
#include "cli/commands/deploy/rollout_view.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/dry_run.hpp"
#include "client/p2p_client.hpp"

namespace p2p {
namespace {

/// Shows what follows from the change, asks, and makes it. `outcome` is printed after a success.
Result<int> change_copy(const Invocation& args, CliContext& cli, NodeSession& session,
                        const std::string& outcome) {
  const std::string name = args.text("NAME"), verb(args.command->name);
  if (!args.has("node"))
    return fail(Errc::invalid_params, fmt::format("service {}: --node is missing; name the machine", verb));
  const std::string target = deployment_path(name) + '/' + verb;
  Value body{{"node", args.text("node")}};
  if (verb == "move" && args.has("from")) body.set("from", args.text("from"));
  const Result<Value> plan = session.client().post(target, Value(body).set("dry_run", true));
  if (!plan || args.has("dry-run")) return report_dry_run(cli, plan);
  for (const std::string& warning : listed_names((*plan)["warnings"]))
    cli.terminal.err("warning: " + warning + '\n');
  const std::string what = fmt::format("service {} {} --node {}", verb, name, args.text("node"));
  const bool can_ask = cli.terminal.info().in_is_terminal && cli.terminal.info().err_is_terminal;
  if (auto agreed = can_ask && !session.is_protected() ? confirm_risk(args, cli, session.client(), what)
                                                       : confirm(args, cli, session, what);
      !agreed)
    return fail(agreed.error());
  const Result<Value> changed = session.client().post(target, body);
  if (!changed) return fail(changed.error());
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, *changed);
  else if (verb == "move" && (*plan)["changes"].size() == 0)
    cli.terminal.out(
        fmt::format("{} is already placed on {}; nothing was changed\n", name, args.text("node")));
  else
    cli.terminal.out(outcome + '\n');
  return 0;
}

Result<int> accept_copy_loss(const Invocation& args, CliContext& cli, NodeSession& session) {
  return change_copy(
      args, cli, session,
      fmt::format("the cluster no longer expects data of {} on {}", args.text("NAME"), args.text("node")));
}

Result<int> move_stateful_copy(const Invocation& args, CliContext& cli, NodeSession& session) {
  return change_copy(args, cli, session,
                     fmt::format("{} is placed on {}; see whether it runs with p2p_admin status",
                                 args.text("NAME"), args.text("node")));
}

constexpr Argument service_with_data{.name = "NAME",
                                     .purpose = "the name of the deployed service",
                                     .required = true,
                                     .value_kind = ValueKind::service};

}  // namespace

Command accept_loss_command() {
  return {.name = "accept-loss",
          .purpose = "give up the data that a service had on a machine",
          .run = &connected<accept_copy_loss>,
          .arguments = {service_with_data},
          .options = {{"--node", "NODE", "the machine whose data is given up"}, dry_run_option},
          .option_sets = request_options | confirmation_options,
          .examples = {"p2p_admin service accept-loss db --node db-1"},
          .description =
              "The cluster forgets that the machine had data of the service. No file is deleted. If the "
              "machine is off "
              "or forgotten, and the service was deployed with --copies N, another machine starts an empty "
              "copy."};
}

Command move_copy_command() {
  return {.name = "move",
          .purpose = "place a copy that has data on another machine, without copying that data",
          .run = &connected<move_stateful_copy>,
          .arguments = {service_with_data},
          .options = {{"--node", "NODE", "the machine that gets the copy"},
                      {"--from", "NODE",
                       "the machine that has it; by default, the only one, or the only one that is off"},
                      dry_run_option},
          .option_sets = request_options | confirmation_options,
          .examples = {"p2p_admin service move db --node db-2"},
          .description =
              "The former machine stops the copy, keeps its files, and does not start it again. The new one "
              "starts it "
              "when its data folder has files, for example on a disk that you have moved, or after `service "
              "accept-loss`. To move the data too, use `service backup` and `service restore --node`."};
}

}  // namespace p2p
