// user add | set | ls | rm: who may use the cluster.
#include "auth/user.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/time/units.hpp"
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

std::string unblocking_command(const std::string& name) {
  return "p2p_admin user add " + name + " --sso --role ROLE";
}

Result<int> add_sso_row(const Invocation& args, CliContext& cli, P2PClient& client, Value request) {
  request.set("sso", true);
  if (args.has("claim-value")) request.set("claim_value", args.text("claim-value"));
  if (args.has("dry-run")) return report_dry_run(cli, client.post(dry_run_target("/admin/users"), request));
  const Result<Value> added = client.post("/admin/users", request);
  if (!added) return fail(added.error());
  for (std::size_t i = 0; i < (*added)["warnings"].size(); ++i)
    cli.terminal.err("warning: " + cell_text((*added)["warnings"][i]) + '\n');
  const std::string name = cell_text((*added)["name"]), role = cell_text((*added)["role"]);
  std::string what = fmt::format("{} can use single sign-on, with the role {}", name, role);
  if (role == "none") what = name + " can use single sign-on, with only the roles of their groups";
  if (name.starts_with(group_prefix))
    what = fmt::format("members of {} get the role {} when they log in", name, role);
  const int status = report_change(cli, *added, what);
  if (!is_machine_readable(cli.output))
    cli.terminal.note("to print the command that logs in: p2p_admin sso show\n");
  return status;
}

Result<int> add_user(const Invocation& args, CliContext& cli) {
  const bool is_for_sso = args.has("sso") || args.text("NAME").starts_with(group_prefix);
  if (!is_for_sso && (args.has("claim-value") || args.text("role") == "none"))
    return fail(
        Errc::invalid_params,
        std::string(args.has("claim-value") ? "--claim-value" : "--role none") + ": not for a local user",
        Value{{"hint", "add --sso for a user who logs in at the identity provider"}});
  if (is_for_sso && (args.has("api-key") || args.has("ttl")))
    return fail(Errc::invalid_params,
                "--api-key, --ttl: SSO users and groups have no API keys or invitations");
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
  if (is_for_sso) return add_sso_row(args, cli, client, std::move(request));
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

Result<int> show_one_user(CliContext& cli, const Value& document, const std::string& name) {
  const Result<Value> row = find_row(user_list, document, "user", name);
  const Value& blocked = document["blocked"];
  if (!row && blocked.is_array() && std::ranges::count(blocked.as_array(), Value(name)) > 0)
    return fail(Errc::not_found, name + " was removed, and is blocked from single sign-on",
                Value{{"hint", "to admit the user again: " + unblocking_command(name)}});
  if (!row) return fail(row.error());
  print_row(cli, user_list, *row);
  const Value& devices = (*row)["devices"];
  if (devices.size() > 0 && (cli.output == OutputFormat::table || cli.output == OutputFormat::wide))
    cli.terminal.note(fmt::format("to remove a lost device: p2p_admin token revoke {}\n",
                                  devices.size() == 1 ? cell_text(devices[0]["id"]) : "ID"));
  return 0;
}

Result<int> list_users(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> document = fetch_list(session.client(), QueryBuilder("/admin/users"), user_list);
  if (!document) return fail(document.error());
  if (args.has("NAME")) return show_one_user(cli, *document, args.text("NAME"));
  print_list(cli, user_list, *document);
  return 0;
}

/// Whose work ends with a change of a user or group, and what remains.
std::string user_consequences(const Value& change, const std::string& name, bool is_dry_run) {
  const char* const would = is_dry_run ? "would " : "";
  std::string text;
  if (const Value& ended = change["ended_work"];
      ended.size() > 0 && (!change["role"].is_null() || name.starts_with(group_prefix)))
    text += fmt::format("{} the tokens and running work of: {}\n", is_dry_run ? "would end" : "ended",
                        cell_text(ended));
  if (change["blocked"] == Value(true))
    text +=
        fmt::format("{} {} blocked from single sign-on, even if the provider admits them; to undo that: {}\n",
                    name, is_dry_run ? "would be" : "is", unblocking_command(name));
  if (const Value& schedules = change["schedules"]; schedules.size() > 0)
    text += fmt::format("the schedules that {} wrote {}continue: {}{}\n", name, would, cell_text(schedules),
                        is_dry_run ? "" : "; review them with `p2p_admin runbook ls NAME`");
  const Value& left = change["left_behind"];
  if (left.size() > 0)
    text += fmt::format("{} has set up the following, which {}; remove what you do not trust:\n", name,
                        is_dry_run ? "would keep working" : "keeps working");
  for (std::size_t i = 0; i < left.size(); ++i)
    text += fmt::format("  {} {}\n    {}\n", cell_text(left[i]["kind"]), cell_text(left[i]["name"]),
                        cell_text(left[i]["removal"]));
  return text;
}

/// Sends a change of the user NAME, and prints its result, of which `headline` makes the first line.
Result<int> change_one_user(const Invocation& args, CliContext& cli, NodeSession& session,
                            const ServiceWarnings::Send& send,
                            std::string (*headline)(const Value& change, const std::string& name)) {
  const std::string name = args.text("NAME");
  const QueryBuilder route("/admin/users/" + percent_encoded(name));
  const bool is_dry_run = args.has("dry-run");
  const Result<Value> change =
      is_dry_run ? send(dry_run_target(route.text()))
                 : ServiceWarnings(args, cli, session)
                       .confirm_and_request(full_name(*args.command) + ' ' + name, route, send);
  if (!change) {
    const Error error = with_user_hint(session.client(), name, change.error());
    return is_dry_run ? report_dry_run(cli, fail(error)) : fail(error);
  }
  const std::string consequences = user_consequences(*change, name, is_dry_run);
  if (is_dry_run) {
    cli.terminal.note(consequences);
    return report_dry_run(cli, change);
  }
  const int status = report_change(cli, *change, headline(*change, name));
  if (!is_machine_readable(cli.output)) cli.terminal.out(consequences);
  return status;
}

std::string role_change_text(const Value& change, const std::string& name) {
  const std::string role = cell_text(change["role"]), old = cell_text(change["old_role"]);
  if (role == old) return fmt::format("{} was updated, and still has the role {}", name, role);
  return fmt::format("{} now has the role {} instead of {}", name, role, old);
}

Result<int> update_user(const Invocation& args, CliContext& cli) {
  Value request = Value::object();
  if (args.has("role")) request.set("role", args.text("role"));
  if (args.has("claim-value")) request.set("claim_value", args.text("claim-value"));
  if (request.size() == 0)
    return fail(Errc::invalid_params, "user set: nothing to change; give --role or --claim-value");
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  const auto send = [&](const std::string& target) { return (*session)->client().post(target, request); };
  return change_one_user(args, cli, **session, send, &role_change_text);
}

std::string user_removal_text(const Value& change, const std::string& name) {
  const bool leaves_nothing = change["left_behind"].size() + change["schedules"].size() == 0;
  return name +
         (leaves_nothing && !name.starts_with(group_prefix) ? " no longer has access" : " was removed");
}

Result<int> remove_user(const Invocation& args, CliContext& cli, NodeSession& session) {
  return change_one_user(
      args, cli, session, [&](const std::string& target) { return session.client().remove(target); },
      &user_removal_text);
}

}  // namespace

Command user_command() {
  const Argument known_name{.name = "NAME",
                            .purpose = "the name of the user, or group:NAME",
                            .required = true,
                            .value_kind = ValueKind::user};
  const Option claim_value{"--claim-value", "TEXT",
                           "what the identity provider calls this group or SSO user, such as a GUID"};
  const Command add{
      .name = "add",
      .purpose = "give a person, a group or a program access",
      .run = &add_user,
      .arguments = {{.name = "NAME",
                     .purpose = "the user name, which may contain a-z, digits, '.', '_', '-' and '@'; or "
                                "group:NAME for a group of the identity provider",
                     .required = true}},
      .options = {{.names = "--role",
                   .value = "ROLE",
                   .purpose = "the role: viewer, operator or admin; with --sso also none, for only the roles "
                              "of the user's groups",
                   .default_value = "viewer",
                   .choices = "viewer|operator|admin|none"},
                  {.names = "--sso",
                   .purpose = "the person logs in at the identity provider; also unblocks a removed one"},
                  claim_value,
                  {.names = "--api-key", .purpose = "print an API key, for a program that cannot log in"},
                  {"--ttl", "DUR", "how long the printed login command or API key is valid",
                   "1h; an API key does not expire"},
                  dry_run_option},
      .option_sets = request_options,
      .examples = {"p2p_admin user add eve --role operator",
                   "p2p_admin user add ci --api-key --ttl 2160h > ci.key",
                   "p2p_admin user add group:ops --role operator",
                   "p2p_admin user add eve@example.com --sso --role viewer"},
      .description =
          "Prints a login command that the person can use once. If the user already exists, the printed "
          "command lets them log in from one more machine.\n"
          "Groups and SSO users need no such command (see `sso`). An SSO user gets the highest role, and all "
          "rules, of "
          "their own and of their groups."};
  const Command set{
      .name = "set",
      .purpose = "change the role of a user or group",
      .run = &update_user,
      .arguments = {known_name},
      .options = {{.names = "--role",
                   .value = "ROLE",
                   .purpose = "the new role: viewer, operator or admin; for an SSO user also none",
                   .choices = "viewer|operator|admin|none"},
                  claim_value,
                  dry_run_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin user set eve --role admin",
                   "p2p_admin user set group:ops --role viewer --dry-run"},
      .description =
          "Logins, API keys and rules remain. Anyone who gets a lower role loses their access tokens and "
          "running "
          "work, such as jobs and shells.\n"
          "Exits with status 7 if a machine is off or unreachable; that machine gets the change when it "
          "reconnects."};
  const Command ls{
      .name = "ls",
      .purpose = "list the users and groups, and the ids of their API keys",
      .run = &connected<list_users>,
      .arguments = {{.name = "NAME",
                     .purpose = "show the details of this user or group, with the ids of the devices",
                     .value_kind = ValueKind::user}},
      .option_sets = request_options,
      .examples = {"p2p_admin user ls"},
      .prints_list = true};
  const Command rm{
      .name = "rm",
      .purpose = "remove a user or group, and revoke their login keys, API keys and tokens",
      .run = &connected<remove_user>,
      .arguments = {known_name},
      .options = {dry_run_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin user rm eve"},
      .description =
          "Lists what the user has set up and what keeps working, such as the API keys of programs. An SSO "
          "user stays blocked until `user add --sso`. To change only the role, use `user set`.\n"
          "Exits with status 7 if a machine is off or unreachable; that machine gets the change "
          "when it reconnects."};
  return {.name = "user",
          .purpose = "manage users and groups (add, set, ls, rm)",
          .examples = {"p2p_admin user add eve --role operator"},
          .subcommands = {add, set, ls, rm}};
}

}  // namespace p2p
