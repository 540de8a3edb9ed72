// deploy: brings a service to many nodes and shows the steps; deploy ls | watch | scale | rollback | rm.
#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "archive/settings_file.hpp"
#include "cli/cli_context.hpp"
#include "cli/command_line/accepting.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/command_line/suggestions.hpp"
#include "cli/commands/deploy/deployment_lines.hpp"
#include "cli/commands/deploy/deployment_list.hpp"
#include "cli/commands/deploy/folder_commit.hpp"
#include "cli/commands/deploy/package_upload.hpp"
#include "cli/commands/deploy/rollout_view.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "client/p2p_client.hpp"
#include "client/response_error.hpp"
#include "deploy/plans/new_settings.hpp"
#include "deploy/routes/deployment_request.hpp"
#include "fleet/availability.hpp"
#include "model/method_path.hpp"
#include "model/protocol_level.hpp"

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

// ---------------------------------------------------------------- the plan

/// Whether the node that makes changes may be below this protocol level. Such a node refuses the unknown member.
bool is_refused_as_unknown(P2PClient& client, const Error& error, int level = deploy_dry_run_level) {
  if (error.code() != Errc::invalid_params && error.code() != Errc::invalid_request) return false;
  const Result<Value> known = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list);
  return known && std::ranges::any_of((*known)["nodes"].as_array(), [level](const Value& row) {
           return (row["self"] == Value(true) || row["role"] == Value("coordinator")) &&
                  protocol_level_of(row) < level;
         });
}

Error too_old_for(std::string_view option) {
  return Error(Errc::conflict, fmt::format("{}: the coordinator runs an older p2p_admin that does not "
                                           "support this option; nothing was changed",
                                           option))
      .with("hint", "upgrade the coordinator first");
}

/// Programs get only the document of the result, so removals go to stderr for them, also with --quiet.
DeploymentLines show_plan(const Invocation& args, CliContext& cli, const Value& plan,
                          const std::string& summary = {}) {
  DeploymentLines lines;
  for (const std::string& warning : listed_names(plan["warnings"]))
    cli.terminal.err("warning: " + warning + '\n');
  if (const Value& shortfall = plan["copies"]["shortfall"]; shortfall.is_string())
    cli.terminal.err("warning: " + cell_text(shortfall) + '\n');
  for (const std::string& note : listed_names(plan["notes"])) cli.terminal.note(note + '\n');
  // The plan of a first deployment already names all that is new.
  const std::string differences = plan["changes"][0]["action"] == Value("add") ? "" : differences_text(plan);
  if (!is_machine_readable(cli.output))
    cli.terminal.out(summary + lines.plan(plan) +
                     (args.has("dry-run") ? differences + "dry run: nothing was changed\n" : ""));
  else if (args.has("dry-run"))
    print_document(cli.terminal, cli.output, plan);
  else
    cli.terminal.err(removal_line(plan));
  return lines;
}

/// ", removing it from 2 nodes"; empty if the plan removes nothing.
std::string removal_clause(const Value& plan) {
  const std::vector<std::string> removed = removed_nodes(plan);
  return removed.empty() ? "" : ", removing it from " + quantity(removed.size(), "node");
}

/// Asks on a protected context, and on a terminal if there is an `effect`.
Result<void> confirm_plan(const Invocation& args, CliContext& cli, const NodeSession& session,
                          const std::string& command, const std::string& effect) {
  const bool can_ask = cli.terminal.info().in_is_terminal && cli.terminal.info().err_is_terminal;
  if (effect.empty() || !can_ask || session.is_protected())
    return confirm(args, cli, session, command + effect);
  return confirm_risk(args, cli, session.client(), command + effect);
}

/// The nodes of the current deployment that have the service, except those of `staying`.
Value nodes_to_clear(const Value& deployment, const Array& staying = {}) {
  Value ids = Value::array();
  if (!deployment["nodes"].is_array()) return ids;
  for (const Value& node : deployment["nodes"].as_array()) {
    const auto is_it = [&](const Value& row) { return row["node_id"] == node["node_id"]; };
    const bool may_have_it = !node["running"].is_null() || !node["wanted"].is_null();
    if (may_have_it && std::ranges::none_of(staying, is_it)) ids.push_back(node["node_id"]);
  }
  return ids;
}

Result<Value> fetch_selected(const Invocation& args, P2PClient& client) {
  QueryBuilder query("/cluster/nodes");
  add_selectors(args, query);
  return fetch_list(client, query, node_list);
}

/// For a coordinator that does not know the member `settings`: checks it here, and removes it from `body`.
Result<void> check_settings_here(const Invocation& args, P2PClient& client, Value& body) {
  const Result<Value> selected = fetch_selected(args, client);
  if (!selected) return fail(selected.error());
  const std::vector<std::string> keys = listed_names(body["settings"]);
  std::erase_if(body.make_object(), [](const Member& member) { return member.first == "settings"; });
  return check_settings_known(keys, read_node_rows((*selected)["nodes"]));
}

/// For a coordinator that accepts the member `settings`, but ignores the later keys in it.
Result<void> check_later_settings_here(P2PClient& client, const Value& body, const Value& plan) {
  const std::vector<std::string> keys = later_settings(listed_names(body["settings"]));
  if (keys.empty()) return {};
  const Result<Value> known = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list);
  if (!known) return known.error().code() == Errc::forbidden ? Result<void>() : fail(known.error());
  Array coordinators, planned;
  for (const Value& row : (*known)["nodes"].as_array()) {
    const auto is_planned = [&](const Value& node) {
      return node["node_id"] == row["node_id"] && !node["step"].is_null();
    };
    if (row["role"] == Value("coordinator")) coordinators.push_back(row);
    if (std::ranges::any_of(plan["nodes"].as_array(), is_planned)) planned.push_back(row);
  }
  if (check_settings_known(keys, read_node_rows(coordinators))) return {};
  NodeRows live = read_node_rows(coordinators);
  std::erase_if(live, [](const NodeRow& row) { return row.is_off(); });
  if (auto checked = check_package_fits(keys, live); !checked) return checked;
  return check_settings_known(keys, read_node_rows(planned));
}

/// For a coordinator without dry runs: the selected nodes and the removals, but no batches.
Result<Value> estimate_plan(const Invocation& args, P2PClient& client, const std::string& service) {
  const Result<Value> selected = fetch_selected(args, client);
  if (!selected) return selected;
  const Result<Value> current = client.get(deployment_path(service));
  if (!current && current.error().code() != Errc::not_found) return current;
  const Array& nodes = (*selected)["nodes"].as_array();
  const Value removes = current && !nodes.empty() ? nodes_to_clear(*current, nodes) : Value::array();
  return Value{
      {"service", service}, {"nodes", (*selected)["nodes"]}, {"rollout", Value{{"removes", removes}}}};
}

/// Warns about the nodes of the plan that would make private files readable. Returns it as a risk to confirm.
Result<std::string> warn_of_lost_modes(CliContext& cli, P2PClient& client, const LocalPackage& package,
                                       const Value& plan) {
  if (package.private_paths.empty()) return std::string();
  const Result<Value> known = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list);
  if (!known) return known.error().code() == Errc::forbidden ? Result<std::string>("") : fail(known.error());
  std::vector<std::string> older, paths;
  for (const Value& row : (*known)["nodes"].as_array()) {
    const auto is_planned = [&](const Value& node) {
      return node["node_id"] == row["node_id"] && (plan["dry_run"].is_null() || !node["step"].is_null());
    };
    // The release of a machine that is off may not be known.
    const Value& version = row["metadata"]["version"];
    const bool is_older =
        version.is_string() && !version.as_string().empty() && protocol_level_of(row) < canary_level;
    if (is_older && std::ranges::any_of(plan["nodes"].as_array(), is_planned))
      older.push_back(cell_text(row["node_id"]));
  }
  if (older.empty()) return std::string();
  for (const std::string& path : package.private_paths) paths.push_back(cell_text(Value(path)));
  // An older coordinator does not pass on the protocol levels, so all of its nodes look old.
  cli.terminal.err(fmt::format(
      "warning: p2p_admin 1.1.0 or earlier makes these private files readable by every user: {}\n"
      "such a release may be running on {}; upgrade p2p_admin there first to keep the files private\n",
      fmt::join(paths, ", "), counted_nodes(older)));
  return ", making private files readable on " + quantity(older.size(), "node");
}

// ---------------------------------------------------------------- deploy

Result<void> add_rollout_options(const Invocation& args, Value& body) {
  if (args.has("batch")) body.set("batch", parse_amount(args.text("batch")));
  if (args.has("max-failures")) body.set("max_failures", parse_amount(args.text("max-failures")));
  const auto healthy = args.duration("healthy-for", std::chrono::seconds(10));
  if (!healthy) return fail(healthy.error());
  body.set("healthy_for_ms", healthy->count());
  return {};
}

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

Result<std::filesystem::path> folder_of(const std::string& text) {
  std::error_code error;
  const std::filesystem::path folder = std::filesystem::canonical(text, error);
  if (error || !std::filesystem::is_directory(folder, error))
    return fail(Error(Errc::invalid_params, text + ": no such folder")
                    .with("hint", "specify the folder of a service: p2p_admin deploy services/web_check"));
  return folder;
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

/// The service that `text` names, also as a folder the way `deploy` takes it: "shop/", "services/shop".
std::string service_named(std::string text) {
  if (text.find('/') == std::string::npos) return text;
  if (const auto folder = folder_of(text); folder && folder->has_filename())
    return folder->filename().string();
  while (text.size() > 1 && text.ends_with('/')) text.pop_back();
  return text;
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
  if (!plan && args.has("file") && plan.error().message().starts_with("file: unknown field"))
    return fail(too_old_for("--file"));
  if (!plan && body.find("stateful") != nullptr &&
      is_refused_as_unknown(client, plan.error(), stateful_level))
    return fail(too_old_for("`stateful` in service.toml"));
  if (!plan && body.find("service_toml") != nullptr &&
      is_refused_as_unknown(client, plan.error(), teams_level)) {
    std::erase_if(body.make_object(), [](const Member& member) { return member.first == "service_toml"; });
    plan = post_deployment(args, cli, client, body, true);
  }
  if (!plan && body.find("program") != nullptr && is_refused_as_unknown(client, plan.error(), programs_level))
    return fail(too_old_for("[program] in service.toml"));
  if (!plan && std::as_const(body)["program"]["release"].is_string() &&
      is_refused_as_unknown(client, plan.error(), release_command_level))
    return fail(too_old_for("program.release in service.toml"));
  if (!plan && args.has("failover") && is_refused_as_unknown(client, plan.error(), databases_level))
    return fail(too_old_for("--failover"));
  const bool needs_copies =
      args.has("copies") || args.has("replace-after") ||
      std::ranges::count(listed_names(std::as_const(body)["settings"]), exclusive_setting) > 0;
  if (!plan && needs_copies && is_refused_as_unknown(client, plan.error(), placement_level))
    return fail(too_old_for("--copies"));
  if (!plan && args.has("replace-unhealthy") && is_refused_as_unknown(client, plan.error(), readiness_level))
    return fail(too_old_for("--replace-unhealthy"));
  if (!plan && args.has("same-nodes") && is_refused_as_unknown(client, plan.error(), same_nodes_level))
    return fail(too_old_for("--same-nodes"));
  if (!plan && body.find("settings") != nullptr &&
      is_refused_as_unknown(client, plan.error(), settings_check_level)) {
    if (auto checked = check_settings_here(args, client, body); !checked) return fail(checked.error());
    plan = post_deployment(args, cli, client, body, true);
  }
  if (plan)
    if (auto checked = check_later_settings_here(client, body, *plan); !checked) return fail(checked.error());
  if (plan || !is_refused_as_unknown(client, plan.error())) return plan;
  if (args.has("dry-run") || args.has("canary"))
    return fail(too_old_for(args.has("canary") ? "--canary" : "--dry-run"));
  plan = estimate_plan(args, client, cell_text(body["service"]));
  if (plan || plan.error().code() != Errc::forbidden) return plan;
  cli.terminal.err(
      "warning: your access token is not allowed to preview which nodes will change; the service will be "
      "removed from nodes that are not selected\n");
  return Value{{"nodes", Value::array()}};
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
  Result<std::string> effect = warn_of_lost_modes(cli, client, package, *plan);
  if (!effect) return fail(effect.error());
  const bool knows_risks = std::as_const(*plan)["unmet"].is_array();
  if (!knows_risks) *effect += removal_clause(*plan);
  if (args.has("dry-run")) return 0;
  // Before the question and the upload, during which the user may continue to work in the folder.
  if (accepts_commit(*plan)) add_folder_commit(cli, folder, package.left_out, body);
  if (!consent.has_agreed() || session.is_protected())
    if (auto agreed = confirm_plan(args, cli, session, "deploy " + cell_text(body["service"]), *effect);
        !agreed)
      return fail(agreed.error());
  if (auto uploaded = upload_package(cli, client, package); !uploaded) {
    const Error& why = uploaded.error();
    return fail(why.code(), why.message() + "; nothing was deployed", why.detail());
  }
  const Result<Value> begun = consent.send(
      [&](const Acceptance& accepted) { return begin_deployment(args, cli, session, accepting(accepted)); });
  if (!begun) return fail(begun.error());
  return watch_or_leave(args, cli, session, *begun, std::move(lines));
}

Result<int> deploy_service(const Invocation& args, CliContext& cli) {
  const Result<std::filesystem::path> folder = folder_of(args.text("FOLDER"));
  if (!folder) return fail(folder.error());
  const Result<std::string> service = name_to_deploy(args, cli, *folder);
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

// ---------------------------------------------------------------- deploy watch, scale, rollback and rm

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
  if (!current["digest"].is_string()) return fail(too_old_for("deploy scale"));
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
  const Result<Value> plan = client.post(target, Value(body).set("dry_run", true));
  if (!plan) return fail(plan.error());
  note_ended_canaries(cli, *current);
  DeploymentLines lines = show_plan(args, cli, *plan, same_version_line(*plan));
  if (args.has("dry-run")) return 0;
  const std::string what = fmt::format("deploy scale {} {}", service, cell_text(body["copies"]));
  if (auto agreed = confirm_plan(args, cli, session, what, removal_clause(*plan)); !agreed)
    return fail(agreed.error());
  const Result<Value> begun = client.post(target, body);
  if (!begun) return fail(begun.error());
  return watch_or_leave(args, cli, session, *begun, std::move(lines));
}

Result<int> roll_back_deployment(const Invocation& args, CliContext& cli, NodeSession& session) {
  P2PClient& client = session.client();
  const std::string service = service_named(args.text("NAME"));
  const std::string target = deployment_path(service) + "/rollback";
  Value body = Value::object();
  if (args.has("batch")) body.set("batch", parse_amount(args.text("batch")));
  if (args.has("max-failures")) body.set("max_failures", parse_amount(args.text("max-failures")));
  if (args.has("to")) body.set("to", args.text("to"));
  Result<Value> plan = client.post(target, Value(body).set("dry_run", true));
  if (!plan && args.has("to") &&
      (plan.error().message().starts_with("to: unknown field") ||
       is_refused_as_unknown(client, plan.error(), rollback_batch_level)))
    return fail(too_old_for("--to"));
  if (!plan && body.size() > 0 && is_refused_as_unknown(client, plan.error(), rollback_batch_level))
    return fail(too_old_for(args.has("batch") ? "--batch" : "--max-failures"));
  if (!plan && is_refused_as_unknown(client, plan.error())) {
    if (args.has("dry-run")) return fail(too_old_for("--dry-run"));
    cli.terminal.note(
        "the coordinator runs an older p2p_admin, whose rollback restores the previous version but not the "
        "previous selection of nodes; to change the selection, deploy the service again\n");
    plan = Value::object();
  }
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

Result<int> remove_deployment(const Invocation& args, CliContext& cli, NodeSession& session) {
  P2PClient& client = session.client();
  const std::string service = service_named(args.text("NAME"));
  const Result<Value> current = client.get(deployment_path(service));
  const bool is_skipped = !current && current.error().detail()["reason"] == Value("skipped_row");
  // A token that may remove a service need not be allowed to read where it runs.
  const bool is_unreadable = is_skipped || (!current && current.error().code() == Errc::forbidden);
  if (!current && (!is_unreadable || args.has("dry-run")))
    return fail(with_deployment_hint(client, service, current.error()));
  Value plan{{"service", service},
             {"dry_run", true},
             {"rollout", Value{{"removes", nodes_to_clear(current.value_or(Value()))}}}};
  if (args.has("dry-run") || (current && !args.has("yes") && cli.terminal.info().in_is_terminal)) {
    // Without these, the plan is all that an earlier release can show.
    const Result<Value> tried = client.remove(dry_run_target(deployment_path(service)));
    if (tried)
      plan.set("changes", (*tried)["changes"]).set("warnings", (*tried)["warnings"]);
    else if (!is_too_old_for_dry_run(tried.error()))
      return fail(tried.error());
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

/// It names the default.
constexpr Option require_all_option{.names = "--require-all", .is_hidden = true};
constexpr Argument deployed_service{
    .name = "NAME", .purpose = "the name of the service", .required = true, .value_kind = ValueKind::service};
constexpr Option rollout_batch_option{"--batch", "N|N%", "update this many nodes at a time", "25%"};
constexpr Option rollout_failures_option{"--max-failures", "N|N%",
                                         "stop and roll back when more than N nodes have failed", "0"};
constexpr Option rollout_health_option{
    "--healthy-for", "DUR",
    "how long the service must run on each node before the next batch of nodes is updated", "10s"};
constexpr Option detach_option{.names = "--detach",
                               .purpose = "return immediately; follow the rollout later with `deploy watch`"};
constexpr Option plan_only_option{.names = "--dry-run",
                                  .purpose = "print which nodes would change, without changing anything"};

}  // namespace

Command deploy_command() {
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
      .options = {rollout_batch_option, rollout_failures_option, rollout_health_option, detach_option,
                  plan_only_option, require_all_option},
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
                  {"--max-failures", "N|N%",
                   "stop when more than N nodes have failed; also resumes a rollback that has stopped", "0"},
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
          "stops before it restarts. Each batch waits for a health check."};
  const Command rm{.name = "rm",
                   .purpose = "remove a deployed service from all nodes",
                   .run = &connected<remove_deployment, false>,
                   .arguments = {deployed_service},
                   .options = {plan_only_option, require_all_option},
                   .option_sets = request_options | confirmation_options,
                   .examples = {"p2p_admin deploy rm web_check"}};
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
      .subcommands = {ls, watch, scale, rollback, rm},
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
