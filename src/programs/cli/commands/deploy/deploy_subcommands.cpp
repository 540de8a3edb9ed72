#include "cli/commands/deploy/deploy_subcommands.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/command_line/accepting.hpp"
#include "cli/command_line/suggestions.hpp"
#include "cli/commands/deploy/deploy_steps.hpp"
#include "cli/commands/deploy/deployment_list.hpp"
#include "cli/commands/deploy/idle_deploy.hpp"
#include "cli/commands/deploy/rollout_view.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/dry_run.hpp"

namespace p2p {
namespace {

Error with_deployment_hint(P2PClient& client, const std::string& name, Error error) {
  if (error.code() != Errc::not_found) return error;
  std::vector<std::string> known;
  if (const Result<Value> all = client.get("/deployments"); all && (*all)["deployments"].is_array())
    for (const Value& deployment : (*all)["deployments"].as_array())
      known.push_back(cell_text(deployment["service"]));
  return error.with("hint", suggest(name, std::move(known), "p2p_admin deploy ls"));
}

Result<int> watch_deployment(const Invocation& args, CliContext& cli, NodeSession& session) {
  P2PClient& client = session.client();
  std::string service = service_named(args.text("NAME"));
  if (service.empty()) {
    const Result<Value> all = client.get("/deployments");
    if (!all) return fail(all.error());
    for (const Value& deployment : (*all)["deployments"].as_array())
      if (service.empty() && is_rolling(deployment)) service = cell_text(deployment["service"]);
    if (service.empty()) {
      cli.terminal.note("no rollout is running; list the deployments with p2p_admin deploy ls\n");
      return 0;
    }
  }
  Result<int> end = watch_rollout(cli, session, service);
  if (!end) return fail(with_deployment_hint(client, service, end.error()));
  return end;
}

/// A request for copies names a version, and would bring that of an unfinished rollout to all nodes.
Result<void> check_can_be_scaled(const std::string& service, const Value& current) {
  if (is_rolling(current))
    return fail(Error(Errc::conflict, "a rollout of " + service + " is in progress; nothing was changed")
                    .with("hint", "wait for its end with p2p_admin deploy watch " + service));
  if (!current["package"].is_string())
    return fail(Error(Errc::not_found, "no deployment of " + service).with("hint", "p2p_admin deploy ls"));
  if (current["rollout"]["status"] == Value("failed"))
    return fail(
        Error(Errc::conflict, "the last rollout of " + service + " stopped halfway; nothing was changed")
            .with("hint",
                  "deploy a working version, or undo that rollout: p2p_admin deploy rollback " + service));
  return {};
}

/// Every deployment without --canary ends the canaries.
void note_ended_canaries(CliContext& cli, const Value& current) {
  if (!current["canaries"].is_object() || current["canaries"].size() == 0) return;
  std::vector<std::string> nodes;
  for (const Member& canary : current["canaries"].as_object())
    nodes.push_back(cell_text(Value(canary.first)));
  cli.terminal.note(
      fmt::format("this ends the canary of {} on {}\n", cell_text(current["service"]), counted_nodes(nodes)));
}

Result<int> scale_deployment(const Invocation& args, CliContext& cli, NodeSession& session) {
  P2PClient& client = session.client();
  const std::string service = service_named(args.text("NAME"));
  const Result<Value> current = client.get(deployment_path(service));
  if (!current) return fail(with_deployment_hint(client, service, current.error()));
  if (auto checked = check_can_be_scaled(service, *current); !checked) return fail(checked.error());
  Value body{{"service", service},
             {"package", (*current)["package"]},
             {"same_nodes", true},
             {"copies", parse_amount(args.text("COPIES"))}};
  if ((*current)["definition"]["replace"] == Value(true)) body.set("replace", true);
  if (auto read = add_rollout_options(args, body); !read) return fail(read.error());
  // The body names the version that was read, so it would undo a deployment that is made meanwhile.
  const std::string target = "/deployments?if_match=" + percent_encoded((*current)["digest"].as_string());
  RiskConsent consent(args, cli, client);
  const auto post = [&](Value request) {
    return consent.send([&](const Acceptance& accepted) {
      if (!accepted.empty()) request.set("accept", accepted.to_value());
      return client.post(target, request);
    });
  };
  const Result<Value> plan = post(Value(body).set("dry_run", true));
  if (!plan) return fail(plan.error());
  note_ended_canaries(cli, *current);
  DeploymentLines lines = show_plan(args, cli, *plan, same_version_line(*plan));
  if (args.has("dry-run")) return 0;
  const std::string what = fmt::format("deploy scale {} {}", service, cell_text(body["copies"]));
  if (!consent.has_agreed() || session.is_protected())
    if (auto agreed = confirm_plan(args, cli, session, what, removal_clause(*plan)); !agreed)
      return fail(agreed.error());
  const Result<Value> begun = post(body);
  if (!begun) return fail(begun.error());
  return watch_or_leave(args, cli, session, *begun, std::move(lines));
}

/// It refuses once, so that an administrator who means it loses no time.
Result<void> check_deploy_has_changed_something(const Invocation& args, const CliContext& cli,
                                                const std::string& service) {
  const IdleDeploy last(args, cli, service);
  if (args.has("to") || !last.is_marked()) return {};
  if (!args.has("dry-run")) last.clear();
  return fail(
      Error(Errc::conflict,
            "your last deploy of " + service + " reported no change, so there is nothing of it to undo")
          .with("hint", args.has("dry-run") ? "to return to an earlier version, name it with --to"
                                            : "to undo the deployment before it, repeat this command"));
}

Result<int> roll_back_deployment(const Invocation& args, CliContext& cli, NodeSession& session) {
  P2PClient& client = session.client();
  const std::string service = service_named(args.text("NAME"));
  if (auto checked = check_deploy_has_changed_something(args, cli, service); !checked)
    return fail(checked.error());
  const std::string target = deployment_path(service) + "/rollback";
  Value body = Value::object();
  if (args.has("batch")) body.set("batch", parse_amount(args.text("batch")));
  if (args.has("max-failures")) body.set("max_failures", parse_amount(args.text("max-failures")));
  if (args.has("to")) body.set("to", args.text("to"));
  Result<Value> plan = client.post(target, Value(body).set("dry_run", true));
  if (!plan) return fail(with_deployment_hint(client, service, plan.error()));
  DeploymentLines lines = show_plan(args, cli, *plan, same_version_line(*plan));
  if (args.has("dry-run")) return 0;
  if (auto agreed = confirm_plan(args, cli, session, "deploy rollback " + service, removal_clause(*plan));
      !agreed)
    return fail(agreed.error());
  const Result<Value> begun = client.post(target, body);
  if (!begun) return fail(with_deployment_hint(client, service, begun.error()));
  return watch_or_leave(args, cli, session, *begun, std::move(lines));
}

/// The copies that a former cluster has left running have no deployment, so only the plan of their removal shows them.
Result<Value> deployment_or_inherited(P2PClient& client, const std::string& service) {
  Result<Value> current = client.get(deployment_path(service));
  if (current || current.error().code() != Errc::not_found) return current;
  Result<Value> inherited = client.remove(dry_run_target(deployment_path(service)));
  return inherited ? inherited : current;
}

Result<int> remove_deployment(const Invocation& args, CliContext& cli, NodeSession& session) {
  P2PClient& client = session.client();
  const std::string service = service_named(args.text("NAME"));
  const Result<Value> current = deployment_or_inherited(client, service);
  const bool is_skipped = !current && current.error().detail()["reason"] == Value("skipped_row");
  // A token that may remove a service need not be allowed to read where it runs.
  const bool is_unreadable = is_skipped || (!current && current.error().code() == Errc::forbidden);
  if (!current && (!is_unreadable || args.has("dry-run")))
    return fail(with_deployment_hint(client, service, current.error()));
  Value plan{{"service", service},
             {"dry_run", true},
             {"rollout", Value{{"removes", nodes_to_clear(current.value_or(Value()))}}}};
  if (args.has("dry-run") || (current && !args.has("yes") && cli.terminal.info().in_is_terminal)) {
    const Result<Value> tried = client.remove(dry_run_target(deployment_path(service)));
    if (!tried) return fail(tried.error());
    plan.set("changes", (*tried)["changes"]).set("warnings", (*tried)["warnings"]);
  }
  (void)show_plan(args, cli, plan);
  if (args.has("dry-run")) return 0;
  if (auto agreed = confirm_plan(args, cli, session, "deploy rm " + service,
                                 is_skipped ? ", removing it from all nodes" : removal_clause(plan));
      !agreed)
    return fail(agreed.error());
  const Result<Value> removed = client.remove(deployment_path(service));
  if (!removed) return fail(with_deployment_hint(client, service, removed.error()));
  const std::vector<std::string> shown = listed_names(std::as_const(plan)["warnings"]);
  for (const std::string& warning : listed_names((*removed)["warnings"]))
    if (std::ranges::count(shown, warning) == 0) cli.terminal.err("warning: " + warning + '\n');
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output, *removed);
    cli.terminal.note(pending_line(*removed));
  } else {
    cli.terminal.out(fmt::format("{} is being removed from {}\n{}", service,
                                 quantity((*removed)["nodes"].size(), "node"), pending_line(*removed)));
  }
  return report_unmet(cli, *removed);
}

constexpr Argument deployed_service{
    .name = "NAME", .purpose = "the name of the service", .required = true, .value_kind = ValueKind::service};

}  // namespace

std::vector<Command> deploy_subcommands() {
  const Command ls{
      .name = "ls",
      .purpose = "list deployments with their desired and running versions",
      .run = &connected<list_deployments>,
      .arguments = {{.name = "NAME",
                     .purpose = "show this service's details and its last 20 deployments",
                     .value_kind = ValueKind::service}},
      .options = {{.names = "--recent", .purpose = "with NAME: show only its last 20 deployments"}},
      .option_sets = request_options,
      .examples = {"p2p_admin deploy ls", "p2p_admin deploy ls web_check",
                   "p2p_admin deploy ls web_check --recent"},
      .any_node = true,
      .prints_list = true};
  const Command watch{
      .name = "watch",
      .purpose = "show the progress of a deployment until it ends",
      .run = &connected<watch_deployment, false>,
      .arguments = {{.name = "NAME",
                     .purpose = "the name of the service; by default, the one that is being rolled out",
                     .value_kind = ValueKind::service}},
      .options = {require_all_option},
      .option_sets = request_options,
      .examples = {"p2p_admin deploy watch web_check"},
      .any_node = true};
  const Command scale{
      .name = "scale",
      .purpose = "change the number of copies of a service, and keep its version",
      .run = &connected<scale_deployment, false>,
      .arguments = {deployed_service,
                    {.name = "COPIES",
                     .purpose = "a number from 1 to 1000, or `all` for one on every selected node",
                     .required = true}},
      .options = {rollout_batch_option, rollout_failures_option, rollout_health_option, accept_option,
                  detach_option, plan_only_option, require_all_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin deploy scale web_check 3", "p2p_admin deploy scale web_check all --dry-run"},
      .description =
          "Needs no folder. The selection of nodes and the other options of the deployment stay, but its "
          "canaries end. If somebody else changes the deployment first, the command fails and changes "
          "nothing."};
  const Command rollback{
      .name = "rollback",
      .purpose = "undo the last deployment of a service",
      .run = &connected<roll_back_deployment, false>,
      .arguments = {deployed_service},
      .options = {{"--to", "VERSION", "return to this kept version; required after a rollback"},
                  {"--batch", "N|N%", "roll back this many nodes at a time"},
                  {"--max-failures", "N|N%", "stop when more than N nodes have failed", "0"},
                  detach_option,
                  plan_only_option,
                  require_all_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin deploy rollback web_check", "p2p_admin deploy rollback web_check --batch 1",
                   "p2p_admin deploy rollback web_check --to 2b90d14"},
      .description =
          "If the service was deployed to some nodes with --canary, only those canary deployments are "
          "undone. Otherwise, the previous version and the previous selection of nodes are restored. After a "
          "rollback, whether automatic or not, another one requires --to.\n"
          "The batches are as large as those of the last deployment, but at most 25% for a service that "
          "stops before it restarts. Each batch waits for a health check, and the last one is watched for up "
          "to 10 seconds."};
  const Command rm{.name = "rm",
                   .purpose = "remove a deployed service from all nodes",
                   .run = &connected<remove_deployment, false>,
                   .arguments = {deployed_service},
                   .options = {plan_only_option, require_all_option},
                   .option_sets = request_options | confirmation_options,
                   .examples = {"p2p_admin deploy rm web_check"}};
  return {ls, watch, scale, rollback, rm};
}

}  // namespace p2p
