// deploy: brings a service to many nodes and shows the steps.
#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "archive/settings_file.hpp"
#include "cli/cli_context.hpp"
#include "cli/command_line/accepting.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/deploy/deploy_steps.hpp"
#include "cli/commands/deploy/deploy_subcommands.hpp"
#include "cli/commands/deploy/deployment_lines.hpp"
#include "cli/commands/deploy/folder_commit.hpp"
#include "cli/commands/deploy/idle_deploy.hpp"
#include "cli/commands/deploy/package_upload.hpp"
#include "cli/commands/deploy/rollout_view.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "client/p2p_client.hpp"
#include "client/response_error.hpp"
#include "deploy/plans/new_settings.hpp"
#include "deploy/routes/deployment_request.hpp"
#include "fleet/availability.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

// ---------------------------------------------------------------- the plan

/// A writer of the previous release ignores the new keys in the member `settings`.
Result<void> check_new_settings_here(P2PClient& client, const Value& body, const Value& plan) {
  const std::vector<std::string> keys = listed_names(body["settings"]);
  if (!has_new_settings(keys)) return {};
  const Result<Value> known = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list);
  if (!known) return known.error().code() == Errc::forbidden ? Result<void>() : fail(known.error());
  NodeRows planned = read_node_rows((*known)["nodes"]);
  std::erase_if(planned, [&plan](const NodeRow& row) {
    return std::ranges::none_of(plan["nodes"].as_array(), [&row](const Value& node) {
      return node["node_id"] == Value(row.id) && !node["step"].is_null();
    });
  });
  return check_settings_known(keys, planned);
}

// ---------------------------------------------------------------- deploy

Result<Value> deployment_body(const Invocation& args, const std::string& service,
                              const LocalPackage& package) {
  Value body{{"service", service}, {"package", package.hash}};
  if (args.has("file")) body.set("file", args.text("file"));
  if (Value select = selectors_of(args); select.size() > 0) body.set("select", std::move(select));
  if (auto read = add_rollout_options(args, body); !read) return fail(read.error());
  if (args.has("copies")) body.set("copies", parse_amount(args.text("copies")));
  for (const auto& [key, member] : {std::pair{"replace-after", "replace_after_ms"},
                                    {"replace-unhealthy", "replace_unhealthy_ms"},
                                    {"failover", "failover_ms"}}) {
    const auto span = args.duration(key, {});
    if (!span) return fail(span.error());
    if (args.has(key)) body.set(member, span->count());
  }
  if (args.has("no-rollback")) body.set("rollback", false);
  if (args.has("replace")) body.set("replace", true);
  if (args.has("canary")) body.set("canary", true);
  if (args.has("same-nodes")) body.set("same_nodes", true);
  describe_settings(package, body);
  return body;
}

/// The last part of `text` if that is a symbolic link; otherwise empty.
std::string link_name(const std::string& text) {
  std::filesystem::path path(text);
  if (!path.has_filename()) path = path.parent_path();
  std::error_code error;
  return std::filesystem::is_symlink(path, error) ? path.filename().string() : "";
}

/// That of --name, or else of the folder.
Result<std::string> name_to_deploy(const Invocation& args, CliContext& cli,
                                   const std::filesystem::path& folder) {
  std::string service = args.has("name") ? args.text("name") : folder.filename().string();
  if (!is_service_name(service))
    return fail(Errc::invalid_params,
                cell_text(Value(service)) +
                    ": invalid service name; choose one with --name, using a-z, 0-9, '_' and '-', starting "
                    "with a letter");
  if (const std::string link = link_name(args.text("FOLDER"));
      !args.has("name") && !link.empty() && link != service)
    cli.terminal.note(
        fmt::format("{} is a symbolic link, so the service gets the name of its target, {}; to "
                    "choose the name, use --name\n",
                    cell_text(Value(link)), service));
  return service;
}

/// Asks when there is a folder that was put there by hand, and keeps the answer in `body`.
Result<Value> post_deployment(const Invocation& args, CliContext& cli, P2PClient& client, Value& body,
                              bool is_dry_run) {
  const auto post = [&] {
    return client.post("/deployments", is_dry_run ? Value(body).set("dry_run", true) : body);
  };
  Result<Value> begun = post();
  if (begun || begun.error().detail()["reason"] != Value("by_hand") || !cli.terminal.info().in_is_terminal ||
      args.has("dry-run"))
    return begun;
  if (auto agreed =
          confirm_risk(args, cli, client,
                       begun.error().message() + "; it will be replaced, and a copy is kept for rollback");
      !agreed)
    return fail(agreed.error());
  body.set("replace", true);
  return post();
}

Result<Value> fetch_plan(const Invocation& args, CliContext& cli, P2PClient& client, Value& body) {
  Result<Value> plan = post_deployment(args, cli, client, body, true);
  // A coordinator of release 1.5.0 knows no risks, and would install a service without selectors on all nodes.
  if (!plan && body.find("accept") != nullptr &&
      plan.error().message().starts_with("accept: unknown field")) {
    std::erase_if(body.make_object(), [](const Member& member) { return member.first == "accept"; });
    plan = post_deployment(args, cli, client, body, true);
  }
  if (plan && std::as_const(*plan)["widens_to"].is_array())
    plan = post_deployment(args, cli, client, body.set("same_nodes", true), true);
  if (!plan) return plan;
  if (auto checked = check_new_settings_here(client, body, *plan); !checked) return fail(checked.error());
  return plan;
}

/// A dry run names all that is left out of the package, and adds it to the `plan` that programs get.
void show_contents(const Invocation& args, CliContext& cli, const LocalPackage& package, Value& plan) {
  constexpr std::size_t most_named = 5;
  const bool is_dry_run = args.has("dry-run");
  Value left_out = Value::array();
  std::vector<std::string> names;
  for (const std::string& path : package.left_out) {
    left_out.push_back(path);
    if (is_dry_run || names.size() < most_named) names.push_back(cell_text(Value(path)));
  }
  std::string line = "package: " + quantity(package.file_count, "file");
  if (!names.empty()) line += fmt::format("; left out: {}", fmt::join(names, ", "));
  if (names.size() < left_out.size())
    line += fmt::format(" and {} more (--dry-run lists all of them)", left_out.size() - names.size());
  if (is_dry_run && is_machine_readable(cli.output))
    plan.set("file_count", package.file_count).set("left_out", std::move(left_out));
  else if (is_dry_run)
    cli.terminal.out(line + '\n');
  else if (!names.empty())
    cli.terminal.note(line + '\n');
}

/// The node gives up by itself when the copying of a large package stops advancing.
Result<Value> begin_deployment(const Invocation& args, CliContext& cli, NodeSession& session, Value& body) {
  const bool is_large =
      std::ranges::count(listed_names(std::as_const(body)["settings"]), large_package_setting) > 0;
  for (;;) {
    if (is_large && !session.deadline()) session.client().set_timeout(longest_package_check);
    Result<Value> begun = post_deployment(args, cli, session.client(), body, false);
    if (begun || begun.error().detail()["reason"] != Value("copying")) return begun;
    cli.terminal.note("the package is still being copied to the coordinators\n");
  }
}

Result<int> deploy_package(const Invocation& args, CliContext& cli, NodeSession& session,
                           const std::filesystem::path& folder, const LocalPackage& package, Value body) {
  P2PClient& client = session.client();
  // A token that may deploy need not be allowed to list the nodes.
  if (auto checked = check_selection(args, cli, session);
      !checked && checked.error().code() != Errc::forbidden)
    return fail(checked.error());
  RiskConsent consent(args, cli, client);
  Acceptance sent;
  const auto accepting = [&](const Acceptance& accepted) -> Value& {
    return std::exchange(sent, accepted) == accepted ? body : body.set("accept", accepted.to_value());
  };
  Result<Value> plan = consent.send(
      [&](const Acceptance& accepted) { return fetch_plan(args, cli, client, accepting(accepted)); });
  if (!plan) return fail(plan.error());
  show_contents(args, cli, package, *plan);
  DeploymentLines lines = show_plan(args, cli, *plan);
  const bool knows_risks = std::as_const(*plan)["unmet"].is_array();
  const std::string effect = knows_risks ? "" : removal_clause(*plan);
  if (args.has("dry-run")) return 0;
  // Before the question and the upload, during which the user may continue to work in the folder.
  add_folder_commit(cli, folder, package.left_out, body);
  if (!consent.has_agreed() || session.is_protected())
    if (auto agreed = confirm_plan(args, cli, session, "deploy " + cell_text(body["service"]), effect);
        !agreed)
      return fail(agreed.error());
  if (auto uploaded = upload_package(cli, client, package); !uploaded) {
    const Error& why = uploaded.error();
    return fail(why.code(), why.message() + "; nothing was deployed", why.detail());
  }
  const Result<Value> begun = consent.send(
      [&](const Acceptance& accepted) { return begin_deployment(args, cli, session, accepting(accepted)); });
  if (!begun) return fail(begun.error());
  const IdleDeploy idle(args, cli, cell_text(body["service"]));
  idle.clear();
  Result<int> end = watch_or_leave(args, cli, session, *begun, std::move(lines));
  // Unchanged files can fail too, for example because a machine is off. They add no version to return from.
  if (const Value& changes = std::as_const(*plan)["changes"];
      end != 0 && changes.is_array() && changes.size() == 0)
    idle.mark();
  return end;
}

Result<int> deploy_service(const Invocation& args, CliContext& cli) {
  const Result<std::filesystem::path> folder = folder_of(args.text("FOLDER"));
  const Result<std::string> service = folder ? name_to_deploy(args, cli, *folder) : fail(folder.error());
  // The mark stays until the node has accepted the deployment.
  if (!args.has("dry-run")) (service ? IdleDeploy(args, cli, *service) : IdleDeploy(cli)).mark();
  if (!service) return fail(service.error());
  if (args.has("file") && args.text("file").empty())
    return fail(Errc::invalid_params, std::string("--file: expected ") + settings_file_rule);
  const Result<LocalPackage> package = pack_for_upload(cli, *folder, args.text("file"));
  if (!package) return fail(package.error());
  if (*service != folder->filename().string())
    if (const std::string problem = declared_name_problem(*package, *service); !problem.empty())
      return fail(Errc::invalid_params, "--name: " + problem);
  Result<Value> body = deployment_body(args, *service, *package);
  if (!body) return fail(body.error());
  if (body->find("program") != nullptr)
    for (const std::string& warning : missing_code_warnings(*folder, *package))
      cli.terminal.err("warning: " + warning + '\n');
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, false);
  if (!session) return fail(session.error());
  Result<int> end = deploy_package(args, cli, **session, *folder, *package, *std::move(body));
  if (end || end.error().detail()["reason"] != Value("no_match")) return end;
  if (args.has("allow-empty")) return 0;
  (void)print_error(cli.terminal, cli.output, end.error());
  return exit_nothing_matched;
}

}  // namespace

Command deploy_command() {
  return {
      .name = "deploy",
      .purpose = "deploy a service to many nodes (also: ls, watch, scale, rollback, rm)",
      .run = &deploy_service,
      .arguments = {{.name = "FOLDER",
                     .purpose = "the service's folder, such as services/web_check",
                     .required = true,
                     .value_kind = ValueKind::folder}},
      .options =
          {{"--name", "NAME", "the name of the service; by default, that of the folder"},
           {"--file", "FILE", "use this file of the folder in place of its service.toml"},
           {.names = "--canary", .purpose = "update only the selected nodes and leave the others alone"},
           {.names = "--same-nodes", .is_hidden = true},
           {"--copies", "N|all",
            "keep N copies on the selected nodes, or one on every node that matches now or later"},
           {"--replace-after", "DUR",
            "with --copies N: replace a copy whose node has been gone for this long", "30s"},
           {"--replace-unhealthy", "DUR",
            "with --copies N: move copies that have been unhealthy for this long, one at a time; 0 turns it "
            "off"},
           {"--failover", "DUR",
            "start an exclusive service elsewhere this long after its machine has died: 10s to 40s; half as "
            "long without a writer can stop it",
            "40s"},
           rollout_batch_option,
           rollout_failures_option,
           rollout_health_option,
           {.names = "--no-rollback",
            .purpose = "if the rollout stops, leave the new version on the nodes that already have it"},
           {.names = "--replace",
            .purpose = "overwrite a manually installed copy of the service (keeps a backup)"},
           {.names = "--watch", .purpose = "show the progress of the rollout until it ends (the default)"},
           accept_option,
           detach_option,
           plan_only_option,
           require_all_option},
      .option_sets = fleet_change_options,
      .examples = {"p2p_admin deploy services/web_check --role worker --batch 25%",
                   "p2p_admin deploy services/web_check",
                   "p2p_admin deploy shop --name shop_worker --file worker.toml",
                   "p2p_admin deploy services/alerts --copies 1 --label env=prod",
                   "p2p_admin deploy services/billing --copies 1 --failover 10s",
                   "p2p_admin deploy services/web_check --canary --node web-1", "p2p_admin deploy ls",
                   "p2p_admin deploy rollback web_check"},
      .subcommands = deploy_subcommands(),
      .description =
          "Installs the service on the selected nodes in batches. Without selectors, a deployed service "
          "keeps its nodes, and a new one is installed on all nodes. Selectors that take it off a node "
          "require --accept removal, unless you pass --canary. Nodes that are off or join later are updated "
          "when they connect. Ctrl-C leaves the rollout running.\n"
          "Later deployments of a service keep its --copies and --failover.\n"
          "Exits with status 7 unless all requested copies run the version, for example if a node has failed "
          "or is off. Roaming machines may be away."};
}

}  // namespace p2p
