// user add | ls | rm: who may use the cluster.
#include <algorithm>

#include <fmt/format.h>

#include "base/units.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/command_line/suggestions.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/service_warnings.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/changes.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/lists.hpp"
#include "cli/output/one_row.hpp"

namespace p2p {
namespace {

std::string validity_text(const Value& issued) {
  const Value& seconds = issued["expires_in"];
  if (seconds.kind() == Value::Kind::integer)
    return "valid for " + rounded_text(std::chrono::seconds(seconds.as_int()));
  const std::string until = issued["expires"].is_string() ? issued["expires"].as_string() : std::string();
  return until.size() < 16 ? "does not expire"
                           : fmt::format("valid until {} {} UTC", until.substr(0, 10), until.substr(11, 5));
}

/// Names similar users when there is none with this name.
Error with_user_hint(P2PClient& client, const std::string& name, Error error) {
  if (error.code() != Errc::not_found) return error;
  std::vector<std::string> known;
  if (const Result<Value> users = client.get("/admin/users"); users && (*users)["users"].is_array())
    for (const Value& user : (*users)["users"].as_array()) known.push_back(cell_text(user["name"]));
  return Error(error.code(), "no user " + name, error.detail())
      .with("hint", suggest(name, std::move(known), "p2p_admin user ls"));
}

Result<int> add_user(const Invocation& args, CliContext& cli) {
  Value request{{"name", args.text("NAME")}};
  if (args.has("role")) request.set("role", args.text("role"));
  if (args.has("api-key")) request.set("api_key", true);
  if (args.has("ttl")) {
    const auto ttl = args.duration("ttl", {});
    if (!ttl) return fail(ttl.error());
    request.set("ttl_seconds", std::max<std::int64_t>(1, ttl->count() / 1000));
  }
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  if (args.has("dry-run")) return report_dry_run(cli, client.post(dry_run_target("/admin/users"), request));
  const Result<Value> issued = client.post("/admin/users", request);
  if (!issued) return fail(issued.error());
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output, *issued);
    return 0;
  }
  const std::string who =
      fmt::format("{}, role {}", cell_text((*issued)["name"]), cell_text((*issued)["role"]));
  if ((*issued)["unreachable"].size() > 0)
    cli.terminal.err(cell_text((*issued)["name"]) + " was added" + confirmation_text(*issued) + '\n');
  if (args.has("api-key")) {
    cli.terminal.out(cell_text((*issued)["api_key"]) + '\n');
    cli.terminal.note(fmt::format("API key of {}; {}; save it now, because it is not shown again\n", who,
                                  validity_text(*issued)));
    return 0;
  }
  cli.terminal.out(fmt::format("p2p_admin login {} --claim {}\n", coordinator_address(client),
                               cell_text((*issued)["claim"])));
  cli.terminal.note(fmt::format("for {}; can be used once, {}\n", who, validity_text(*issued)));
  const Value& named = (*issued)["browser_address"];
  cli.terminal.note(fmt::format("to use a browser instead, open https://{}/ui/ and paste that line\n",
                                named.is_string() ? cell_text(named) : coordinator_address(client)));
  return 0;
}

Result<int> list_users(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> document = fetch_list(session.client(), QueryBuilder("/admin/users"), user_list);
  if (!document) return fail(document.error());
  if (args.has("NAME")) return show_row(cli, user_list, *document, "user", args.text("NAME"));
  print_list(cli, user_list, *document);
  return 0;
}

Result<int> remove_user(const Invocation& args, CliContext& cli, NodeSession& session) {
  const std::string name = args.text("NAME");
  P2PClient& client = session.client();
  const QueryBuilder route("/admin/users/" + percent_encoded(name));
  if (args.has("dry-run")) {
    const Result<Value> plan = client.remove(dry_run_target(route.text()));
    if (!plan) return report_dry_run(cli, fail(with_user_hint(client, name, plan.error())));
    if (const Value& schedules = (*plan)["schedules"]; schedules.size() > 0)
      cli.terminal.note(
          fmt::format("the schedules that {} wrote would continue: {}\n", name, cell_text(schedules)));
    return report_dry_run(cli, plan);
  }
  const Result<Value> removed = ServiceWarnings(args, cli).confirm_and_request(
      session, "user rm " + name, route, [&](const std::string& target) { return client.remove(target); });
  if (!removed) return fail(with_user_hint(client, name, removed.error()));
  const int status = report_change(cli, *removed, name + " no longer has access");
  if (const Value& schedules = (*removed)["schedules"];
      schedules.size() > 0 && !is_machine_readable(cli.output))
    cli.terminal.out(fmt::format(
        "the schedules that {} wrote continue: {}; review them with `p2p_admin runbook ls NAME`\n", name,
        cell_text(schedules)));
  return status;
}

}  // namespace

Command user_command() {
  const Command add{
      .name = "add",
      .purpose = "give a person or a program access",
      .run = &add_user,
      .arguments = {{.name = "NAME",
                     .purpose = "the user name; may contain a-z, digits, '.', '_', '-' and '@'",
                     .required = true}},
      .options = {{.names = "--role",
                   .value = "ROLE",
                   .purpose = "the user's role: viewer, operator or admin",
                   .default_value = "viewer",
                   .choices = "viewer|operator|admin"},
                  {.names = "--api-key", .purpose = "print an API key, for a program that cannot log in"},
                  {"--ttl", "DUR", "how long the printed login command or API key is valid",
                   "1h; an API key does not expire"},
                  dry_run_option},
      .option_sets = request_options,
      .examples = {"p2p_admin user add eve --role operator",
                   "p2p_admin user add ci --api-key --ttl 2160h > ci.key"},
      .description =
          "Prints a login command that the person can use once. If the user already exists, the printed "
          "command lets them log in from one more machine."};
  const Command ls{.name = "ls",
                   .purpose = "list the users, and the ids of their API keys",
                   .run = &connected<list_users>,
                   .arguments = {{.name = "NAME",
                                  .purpose = "show the details of this user",
                                  .value_kind = ValueKind::user}},
                   .option_sets = request_options,
                   .examples = {"p2p_admin user ls"},
                   .prints_list = true};
  const Command rm{.name = "rm",
                   .purpose = "remove a user and revoke their login keys, API keys and tokens",
                   .run = &connected<remove_user>,
                   .arguments = {{.name = "NAME",
                                  .purpose = "the name of the user",
                                  .required = true,
                                  .value_kind = ValueKind::user}},
                   .options = {dry_run_option},
                   .option_sets = request_options | confirmation_options,
                   .examples = {"p2p_admin user rm eve"},
                   .description =
                       "Exits with status 7 if a machine is off or unreachable; that machine gets the change "
                       "when it reconnects."};
  return {.name = "user",
          .purpose = "manage the users of the cluster (add, ls, rm)",
          .examples = {"p2p_admin user add eve --role operator"},
          .subcommands = {add, ls, rm}};
}

}  // namespace p2p
