// coordinators, coordinators rm | recover | dismiss.
#include <algorithm>

#include <fmt/format.h>

#include "access/coordinators/recovery_notice.hpp"
#include "base/interrupted.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/absent_nodes.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/removal_plan.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/changes.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/formats.hpp"
#include "cli/output/lists.hpp"
#include "cli/output/one_row.hpp"
#include "cli/output/quorum_text.hpp"
#include "model/previous_release.hpp"

namespace p2p {
namespace {

bool is_running_coordinator(const Value& row) { return row["status"] == Value("running"); }

bool is_suspected_coordinator(const Value& row) { return row["suspected"] == Value(true); }

std::string coordinators_summary(const Value& document) {
  if (const Value& quorum = document["quorum"]; !quorum.is_null()) {
    std::string text = quorum_text(quorum);
    for (const Value& row : document["coordinators"].as_array())
      if (is_running_coordinator(row) && row["votes"] != Value(true) && quorum["state"] == Value("ok"))
        text += fmt::format("; {} does not vote (see p2p_admin status)", cell_text(row["node_id"]));
    return text;
  }
  const Array& rows = document["coordinators"].as_array();
  if (const auto silent = std::ranges::find_if(rows, &is_suspected_coordinator); silent != rows.end())
    return cell_text((*silent)["node_id"]) +
           " has stopped responding; unless it responds within a few seconds, it counts as off";
  const auto running = static_cast<std::size_t>(std::ranges::count_if(rows, &is_running_coordinator));
  const std::string count = fmt::format("{} of {} running; ", running, rows.size());
  if (running == 0) return count + "commands for other nodes do not work";
  if (rows.size() == 1) return count + "to add a standby: p2p_admin token join --coordinator";
  if (running == rows.size()) return count + "if the writer is lost, the standby serves commands";
  if (is_running_coordinator(rows.front())) return count + "no node could take over from the writer";
  return count + "changes are refused until the writer returns, or you run: p2p_admin coordinators recover";
}

constexpr Column coordinator_columns[] = {
    {.title = "NODE", .member = "node_id"},
    {.title = "ADDRESS", .member = "address"},
    {.title = "ROLE", .member = "role"},
    {.title = "STATUS", .member = "status", .cell = Cell::state},
};
constexpr ListLayout coordinator_list{"coordinators",        "coordinators", coordinator_columns,
                                      &coordinators_summary, nullptr,        false};

Result<Value> fetch_coordinators(NodeSession& session) {
  Result<Value> document = session.client().get("/cluster/coordinators");
  if (document && !(*document)["coordinators"].is_array())
    return fail(Errc::parse_error, session.address() + ": the response has no list of coordinators");
  if (document) session.remember_coordinators((*document)["coordinators"]);
  return document;
}

Result<int> show_coordinators(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> document = fetch_coordinators(session);
  if (!document) return fail(document.error());
  if (const auto named = args.values_of("NODE"); !named.empty()) {
    Result<int> shown = show_row(cli, coordinator_list, *document, "coordinator", named.front());
    if (!shown) return fail(as_unknown_node(session.client(), named.front(), shown.error()));
    return shown;
  }
  print_list(cli, coordinator_list, *document);
  const Array& rows = (*document)["coordinators"].as_array();
  if (const Value& quorum = (*document)["quorum"]; !quorum.is_null())
    return is_full_quorum(quorum) ? 0 : exit_partial;
  return !rows.empty() && std::ranges::all_of(rows, &is_running_coordinator) ? 0 : exit_partial;
}

/// Returns when another coordinator is the writer.
Result<void> hand_over_from(const std::string& writer, CliContext& cli, NodeSession& session) {
  constexpr std::chrono::milliseconds pause{200};
  if (const Result<Value> begun =
          session.client().post("/admin/coordinators/handover", Value{{"from", writer}});
      !begun)
    return fail(begun.error());
  while (session.client().wait(pause)) {  // the client's timeout ends it
    const Result<Value> document = fetch_coordinators(session);
    if (!document) return fail(document.error());
    for (const Value& row : (*document)["coordinators"].as_array()) {
      if (row["role"] != Value("writer") || row["node_id"] == Value(writer)) continue;
      cli.terminal.note(cell_text(row["node_id"]) + " is the writer now\n");
      return {};
    }
  }
  return fail(interrupted_error());
}

Result<int> remove_coordinator(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> document = fetch_coordinators(session);
  if (!document) return fail(document.error());
  const std::string name = args.text("NODE");
  const Array& rows = (*document)["coordinators"].as_array();
  const auto row =
      std::ranges::find_if(rows, [&](const Value& each) { return each["node_id"] == Value(name); });
  if (row == rows.end())
    return fail(with_node_hint(session.client(), name,
                               Error(Errc::node_not_found, name + " is not a coordinator",
                                     Value{{"hint", "list them: p2p_admin coordinators"}})));
  const Value& quorum = (*document)["quorum"];
  const bool is_writer = (*row)["role"] == Value("writer");
  if (is_writer && quorum["state"] != Value("ok"))
    return fail(Errc::conflict, name + " is the writer, and only the standby can be removed",
                Value{{"hint", "to replace the writer, stop it, and run: p2p_admin coordinators recover"}});
  ServiceWarnings warnings(args, cli, session);
  if (const Result<Value> plan = show_removal_plan(cli, session, Array{Value(name)}, warnings, true); !plan)
    return fail(plan.error());
  QueryBuilder route("/admin/nodes/" + percent_encoded(name) + "/remove");
  if (is_writer) route.add("after_handover", "true");
  const auto send = [&](const std::string& target) { return session.client().post(target, Value::object()); };
  if (args.has("dry-run")) return warnings.dry_run(route, send);
  // A writer must not hand over for a removal that is then refused.
  if (is_writer || !args.has("yes"))
    if (auto possible = warnings.preview(route, send); !possible) return fail(possible.error());
  const char* const effect = rows.size() == 3 ? ", and the other two will be a writer and its standby" : "";
  if (auto agreed =
          confirm_risk(args, cli, session.client(), name + " will be removed from the cluster" + effect);
      !agreed)
    return fail(agreed.error());
  session.client().set_timeout(session.timeout());
  if (auto handed = is_writer ? hand_over_from(name, cli, session) : Result<void>(); !handed)
    return fail(handed.error());
  const Result<Value> removed = remove_machine(cli, session, name, warnings);
  if (!removed) return fail(removed.error());
  const int status = report_change(cli, *removed, name + " is removed from the cluster");
  cli.terminal.note(
      fmt::format("{0} deletes its copy of the CA's key when it next reaches the writer; if it never runs "
                  "again, erase its disk or replace the CA: p2p_admin keys rotate ca\n",
                  name));
  if (!session.context().empty())
    cli.terminal.note(fmt::format(
        "contexts with the address {} need that of another coordinator: p2p_admin login HOST:PORT\n",
        cell_text((*row)["address"])));
  return status;
}

Result<std::string> connected_coordinator(NodeSession& session, const Array& rows) {
  const Result<Value> health = session.client().health();
  if (!health) return fail(health.error());
  const Value& id = (*health)["node_id"];
  if (std::ranges::any_of(rows, [&id](const Value& row) { return row["node_id"] == id; }))
    return cell_text(id);
  return fail(Errc::invalid_params, cell_text(id) + " is not a coordinator",
              Value{{"hint", "choose the coordinator that is to remain: --coord HOST:PORT"}});
}

/// Such a node does not refuse a recovery that may lose writes to stores.
bool is_earlier_survivor(NodeSession& session, const std::string& id) {
  return std::ranges::any_of(readable_node_rows(session.client()), [&id](const NodeRow& row) {
    return row.id == id && is_previous_release(row.level());
  });
}

Result<int> recover_writer(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> document = fetch_coordinators(session);
  if (!document) return fail(document.error());
  const Array& rows = (*document)["coordinators"].as_array();
  if (rows.size() < 2)
    return fail(
        Errc::conflict, "the cluster has no standby that could become the writer",
        Value{{"hint", "if the only coordinator is lost, restore its backup: p2p_admin restore FILE"}});
  const Value& state = (*document)["quorum"]["state"];
  if (state == Value("ok"))
    return fail(Errc::conflict, "a majority of the coordinators is running, so there is nothing to recover",
                Value{{"hint", "to remove a lost coordinator: p2p_admin coordinators rm NODE"}});
  if (state != Value("no_majority") && is_running_coordinator(rows[0]))
    return fail(
        Errc::conflict,
        "the writer " + cell_text(rows[0]["node_id"]) + " is running, or has only just stopped responding",
        Value{{"hint",
               "only if it is to be replaced: stop it, and wait until 'p2p_admin coordinators' shows it as "
               "off"}});
  const Result<std::string> survivor =
      state.is_null() ? cell_text(rows[1]["node_id"]) : connected_coordinator(session, rows);
  if (!survivor) return fail(survivor.error());
  const bool pauses = args.has("pause-schedules");
  if (pauses && (*document)["can_pause_schedules"] != Value(true))
    return fail(Errc::conflict,
                "--pause-schedules: the connected node is not the remaining coordinator, or its release is "
                "too old; nothing was changed",
                Value{{"hint", "omit the option, and afterwards run: p2p_admin runbook pause NAME"}});
  Array others;
  for (const Value& row : rows)
    if (row["node_id"] != Value(*survivor)) others.push_back(row["node_id"]);
  ServiceWarnings warnings(args, cli, session);
  if (const Result<Value> plan = show_removal_plan(cli, session, others, warnings); !plan)
    return fail(plan.error());
  const std::string effect = fmt::format(
      "{} will become the writer, {} will be removed from the cluster, and unused join and claim tokens will "
      "stop working",
      *survivor, cell_text(others));
  cli.terminal.err("warning: " + outdated_copy_text(*survivor, is_earlier_survivor(session, *survivor)) +
                   (pauses ? "\n" : "; --pause-schedules pauses all schedules\n"));
  const std::string route = "/admin/coordinators/recover";
  RiskConsent consent(args, cli, session.client());
  const RiskConsent::Send send = [&](const Acceptance& accepted) {
    Value request{{"pause_schedules", pauses}};
    if (!accepted.empty()) request.set("accept", accepted.to_value());
    session.client().set_timeout(session.timeout());
    return session.client().post(args.has("dry-run") ? dry_run_target(route) : route, request);
  };
  if (args.has("dry-run")) return report_dry_run(cli, consent.send(send));
  if (auto agreed = confirm_risk(args, cli, session.client(), effect); !agreed) return fail(agreed.error());
  const Result<Value> recovered = consent.send(send);
  if (!recovered) return fail(recovered.error());
  const int status = report_change(cli, *recovered,
                                   fmt::format("{} is the writer, and {} {} removed", *survivor,
                                               cell_text(others), others.size() == 1 ? "is" : "are"));
  cli.terminal.note(
      "the cluster has one coordinator now; to add others: p2p_admin token join --coordinator\n");
  if (pauses)
    cli.terminal.note("all schedules are paused; check each, and then run: p2p_admin runbook resume NAME\n");
  if ((*recovered)["warning"].is_string())
    cli.terminal.note(
        "check the runbooks and variables, and then end the warning in `status`: p2p_admin coordinators "
        "dismiss\n");
  return status;
}

Result<int> dismiss_recovery_warning(const Invocation& args, CliContext& cli, NodeSession& session) {
  const bool is_dry_run = args.has("dry-run");
  const std::string route = "/admin/coordinators/dismiss";
  const Result<Value> done =
      session.client().post(is_dry_run ? dry_run_target(route) : route, Value::object());
  if (!done) return is_dry_run ? report_dry_run(cli, done) : fail(done.error());
  const std::string node = cell_text((*done)["node_id"]);
  if ((*done)["dismissed"] != Value(true))
    return fail(
        Errc::not_found, node + " has no warning of a recovery",
        Value{{"hint", "if `p2p_admin status` shows one on another coordinator, add --coord HOST:PORT"}});
  if (is_dry_run) return report_dry_run(cli, done);
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, *done);
  else
    cli.terminal.out(node + " no longer warns of its recovery\n");
  return 0;
}

}  // namespace

Command coordinators_command() {
  const Command ls{.name = "ls",
                   .purpose = "list the coordinators, and how many may fail",
                   .run = &connected<show_coordinators>,
                   .arguments = {{.name = "NODE",
                                  .purpose = "show the details of this coordinator",
                                  .value_kind = ValueKind::node}},
                   .option_sets = request_options,
                   .examples = {"p2p_admin coordinators ls"},
                   .any_node = true,
                   .prints_list = true};
  const Command rm{
      .name = "rm",
      .purpose = "remove a coordinator from the cluster",
      .run = &connected<remove_coordinator>,
      .arguments = {{.name = "NODE",
                     .purpose = "the name of the coordinator",
                     .required = true,
                     .value_kind = ValueKind::node}},
      .options = {accept_option, keep_available_spelling, dry_run_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin coordinators rm ctl-2"},
      .description =
          "Revokes its certificate. It then deletes its copy of the CA's key and exits. Of two coordinators, "
          "only the standby can be removed.\n"
          "Exits with status 7 if a node was unreachable; that node gets the change when it reconnects."};
  const Command recover{
      .name = "recover",
      .purpose = "continue alone, after the writer or the majority is lost",
      .run = &connected<recover_writer>,
      .options = {{.names = "--pause-schedules",
                   .purpose = "pause all schedules, since they may be outdated"},
                  accept_option,
                  dry_run_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin coordinators recover",
                   "p2p_admin coordinators recover --pause-schedules --accept data"},
      .description =
          "Makes the connected coordinator the writer, and removes all others from the cluster. If one of "
          "them starts again, it hands over its "
          "changes to users and revocations, and exits. Unused join and claim tokens stop working.\n"
          "It needs --accept data, because confirmed writes to stores may be lost, unless the writer of two "
          "coordinators was "
          "stopped in good order within the last 7 seconds.\n"
          "Exits with status 7 if a node was unreachable; that node gets the change when it reconnects."};
  const Command dismiss{.name = "dismiss",
                        .purpose = "end the warning that `status` shows after a recovery",
                        .run = &connected<dismiss_recovery_warning>,
                        .options = {dry_run_option},
                        .option_sets = request_options,
                        .examples = {"p2p_admin coordinators dismiss"},
                        .description =
                            "Run it when you have checked the schedules, runbooks and variables. Paused "
                            "schedules stay paused."};
  return {.name = "coordinators",
          .purpose = "list the coordinators, and how many may fail (also rm, recover)",
          .run = &connected<show_coordinators>,
          .option_sets = request_options,
          .examples = {"p2p_admin coordinators", "p2p_admin coordinators recover"},
          .subcommands = {ls, rm, recover, dismiss},
          .description =
              "The writer changes users, labels and deployments, and admits machines. A second coordinator "
              "is its standby, which serves commands "
              "and logins. Three or more vote, and elect a new writer by themselves.\nExits with status 7 if "
              "a coordinator is off or does not vote.",
          .any_node = true,
          .prints_list = true};
}

}  // namespace p2p
