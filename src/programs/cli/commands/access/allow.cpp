// allow, allow ls, allow rm: the rules that add to the roles of users.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/access/rule_arguments.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/connection/service_warnings.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/changes.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/lists.hpp"

namespace p2p {
namespace {

constexpr Column rule_columns[] = {
    {.title = "ID", .member = "id"},
    {.title = "USER", .member = "user"},
    {.title = "ACTION", .member = "action"},
    {.title = "NODES", .member = "nodes", .min_width = 12},
    {.title = "LABELS", .member = "labels", .min_width = 12},
    {.title = "AS", .member = "as"},
    {.title = "PORTS", .member = "ports"},
    {.title = "MACHINES", .member = "machines", .cell = Cell::count, .drop_order = 1},
    {.title = "EXPIRES", .member = "expires", .hides_if_empty = true},
    {.title = "GROUP", .member = "group", .hides_if_empty = true},
};

std::string rule_summary(const Value& document) { return quantity(document["rules"].size(), "rule"); }

constexpr ListLayout rule_list{"rules", "allow ls", rule_columns, &rule_summary, nullptr, false};

/// "eve may use shell as postgres on db-1, db-2"
std::string rule_sentence(const Value& rule, std::string_view verb) {
  std::string text = fmt::format("{} {} {}", cell_text(rule["user"]), verb, cell_text(rule["action"]));
  if (!rule["as"].is_null()) text += " as " + cell_text(rule["as"]);
  if (rule["ports"].size() > 0) text += " to port " + cell_text(rule["ports"]);
  if (rule["action"] == Value("rights") || rule["action"] == Value("review"))
    text += " in the whole cluster";
  else if (rule["machines"].size() > 0)
    text += " on " + cell_text(names_text(rule["machines"].get<std::vector<std::string>>()));
  return rule["expires"].is_null() ? text : text + " until " + cell_text(rule["expires"]);
}

void print_rule_warnings(CliContext& cli, const Value& rule, const std::string& prefix) {
  if (!rule["warnings"].is_array()) return;
  for (const Value& warning : rule["warnings"].as_array())
    cli.terminal.err("warning: " + prefix + cell_text(warning) + '\n');
}

Result<Value> new_rule_body(const Invocation& args) {
  Value body{{"user", args.text("USER")},
             {"action", args.text("ACTION")},
             {"nodes", Array(args.all("node").begin(), args.all("node").end())},
             {"labels", Array(args.all("label").begin(), args.all("label").end())}};
  if (args.has("as")) body.set("as", args.text("as"));
  const auto lifetime = args.duration("expires", {});
  if (!lifetime) return fail(lifetime.error());
  if (args.has("expires"))
    body.set("ttl_seconds", std::chrono::ceil<std::chrono::seconds>(*lifetime).count());
  Value ports = Value::array();
  for (const std::string& port : args.values_of("port")) ports.push_back(parse_amount(port));
  return body.set("ports", std::move(ports)).set("dry_run", args.has("dry-run"));
}

Result<int> add_rule(const Invocation& args, CliContext& cli) {
  const Result<Value> body = new_rule_body(args);
  if (!body) return fail(body.error());
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  const std::string what = fmt::format("allow {} {}", args.text("USER"), args.text("ACTION"));
  if (auto agreed = args.has("dry-run") ? Result<void>() : confirm(args, cli, **session, what); !agreed)
    return fail(agreed.error());
  const Result<Value> response = (*session)->client().post("/admin/rules", *body);
  if (!response) return fail(response.error());
  const Value& rule = (*response)["rule"];
  print_rule_warnings(cli, rule, "");
  const std::string id = string_or_empty(rule["id"]);
  const bool is_changed = (*response)["expiry_changed"] == Value(true),
             is_plan = id.empty() || (is_changed && args.has("dry-run"));
  const std::string label =
      is_plan                               ? "dry run, nothing was changed"
      : (*response)["added"] == Value(true) ? "rule " + id
      : !is_changed                         ? "rule " + id + " exists already"
                    : "rule " + id + (rule["expires"].is_null() ? " no longer expires" : " has a new expiry");
  const std::string outcome = label + ": " + rule_sentence(rule, is_plan ? "could use" : "may use");
  const bool lacks_last_line = args.has("dry-run") && !is_plan;
  return report_change(
      cli, *response,
      differences_text(*response) + outcome + (lacks_last_line ? "\ndry run: nothing was changed" : ""));
}

/// A user who is not an administrator gets their own, unless one of those is for `rights`.
Result<Value> fetch_rules(const Invocation& args, P2PClient& client, bool only_counts) {
  QueryBuilder query("/admin/rules");
  if (args.has("USER")) {
    query.add("user", args.text("USER"));
  } else if (const Result<Value> session = client.get("/auth/session");
             !session || (*session)["role"] != Value("admin")) {
    Result<Value> own = session ? client.get("/auth/rules") : session;
    const auto reads_rights = [](const Value& rule) { return rule["action"] == Value("rights"); };
    if (!own || std::ranges::none_of((*own)["rules"].as_array(), reads_rights)) return own;
  }
  if (!only_counts) return client.get(query.text());
  const Result<Value> counted = client.get(QueryBuilder(query).add("counts", "1").text());
  if (!counted) return counted;
  Value rules = (*counted)["rules"];
  for (Value& rule : rules.make_array()) rule.set("machines", rule["machine_count"]);
  return Value{{"rules", std::move(rules)}};
}

Result<int> list_rules(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> document = fetch_rules(args, session.client(), !is_machine_readable(cli.output));
  if (!document) return fail(document.error());
  print_list(cli, rule_list, *document);
  if (!is_machine_readable(cli.output))
    for (const Value& rule : (*document)["rules"].as_array())
      print_rule_warnings(cli, rule, cell_text(rule["id"]) + ": ");
  return 0;
}

Result<int> remove_rule(const Invocation& args, CliContext& cli, NodeSession& session) {
  const std::string id = args.text("ID");
  const QueryBuilder route("/admin/rules/" + percent_encoded(id));
  if (args.has("dry-run")) return report_dry_run(cli, session.client().remove(dry_run_target(route.text())));
  const Result<Value> removed =
      ServiceWarnings(args, cli, session)
          .confirm_and_request("allow rm " + id, route,
                               [&](const std::string& target) { return session.client().remove(target); });
  if (!removed) return fail(removed.error());
  return report_change(
      cli, *removed,
      fmt::format("rule {} is removed: {}", id, rule_sentence((*removed)["rule"], "could use")));
}

}  // namespace

Command allow_command() {
  const Command ls{
      .name = "ls",
      .purpose = "list the rules; without the admin role or a rule for rights, only your own",
      .run = &connected<list_rules>,
      .arguments = {{.name = "USER",
                     .purpose =
                         "list only the rules of this user, with those of their groups, or of this group",
                     .value_kind = ValueKind::user}},
      .option_sets = request_options,
      .examples = {"p2p_admin allow ls"},
      .prints_list = true};
  const Command rm{
      .name = "rm",
      .purpose = "remove a rule and stop the running jobs and sessions that it allowed",
      .run = &connected<remove_rule>,
      .arguments = {{.name = "ID", .purpose = "the id of the rule, from allow ls", .required = true}},
      .options = {dry_run_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin allow rm 3fa9c210"},
      .description =
          "Exits with status 7 if a machine is off or unreachable; that machine gets the change "
          "when it reconnects."};
  return {
      .name = "allow",
      .purpose = "let a user do one action on some machines (also ls, rm)",
      .run = &add_rule,
      .arguments = user_and_action("run, shell, cp, forward, reboot, logs, audit, rights, mute, review, "
                                   "unit:GLOB, call:SERVICE/METHOD, "
                                   "deploy:SERVICE, own:SERVICE or runbook:NAME"),
      .options =
          {{.names = "--node",
            .value = "GLOB",
            .purpose = "allow the action on the machines with this name or glob; '*' means all, and !NAME "
                       "excludes one",
            .value_kind = ValueKind::node,
            .repeatable = true,
            .list = true},
           {.names = "--label",
            .value = "KEY=VALUE",
            .purpose = "allow the action on the machines with this label; if repeated, all must match",
            .value_kind = ValueKind::label,
            .repeatable = true},
           {"--as", "ACCOUNT", "the Unix account that the user may act as; required for run, shell and cp"},
           {.names = "--port",
            .value = "PORT",
            .purpose =
                "a port on the machines that the user may forward to; required for forward; repeatable",
            .repeatable = true},
           {"--expires", "DUR",
            "remove the rule after this time, such as 8h or 30d; allowing the same again replaces the time"},
           {.names = "--dry-run",
            .purpose = "print the matching machines and any warnings, without adding the rule"}},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin allow eve own:shop --label team=shop",
                   "p2p_admin allow eve unit:nginx --label team=shop",
                   "p2p_admin allow dan shell --node 'db-*' --as postgres",
                   "p2p_admin allow dan forward --node db-1 --port 5432 --expires 8h",
                   "p2p_admin allow group:auditors audit --node '*'", "p2p_admin allow eve rights"},
      .subcommands = {ls, rm},
      .description =
          "A rule grants a right in addition to those of the user's role. It also applies to machines that "
          "get a matching name or label later. Warns if the rule would let the user gain root access.\n"
          "audit allows reading and verifying the machines' audit logs, and mute allows muting their "
          "notifications. rights allows reading the users and rules of the whole cluster, and takes no "
          "machines.\n"
          "Exits with status 7 if a machine is off or unreachable; that machine gets the rule when it "
          "reconnects."};
}

}  // namespace p2p
