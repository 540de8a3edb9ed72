// coordinators, coordinators rm | recover: the writer and its standby.
#include <algorithm>

#include <fmt/format.h>

#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/changes.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"

namespace p2p {
namespace {

bool is_running_coordinator(const Value& row) { return row["status"] == Value("running"); }

std::string coordinators_summary(const Value& document) {
  const Array& rows = document["coordinators"].as_array();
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
  if (!document && document.error().code() == Errc::not_found)
    return fail(Errc::unavailable,
                session.address() + " runs an earlier release, which has no standby; upgrade it");
  if (document && !(*document)["coordinators"].is_array())
    return fail(Errc::parse_error, session.address() + ": the response has no list of coordinators");
  if (document) session.remember_coordinators((*document)["coordinators"]);
  return document;
}

Result<int> show_coordinators(const Invocation&, CliContext& cli, NodeSession& session) {
  const Result<Value> document = fetch_coordinators(session);
  if (!document) return fail(document.error());
  print_list(cli, coordinator_list, *document);
  const Array& rows = (*document)["coordinators"].as_array();
  return !rows.empty() && std::ranges::all_of(rows, &is_running_coordinator) ? 0 : exit_partial;
}

Result<int> remove_standby(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> document = fetch_coordinators(session);
  if (!document) return fail(document.error());
  const std::string name = args.text("NODE");
  const Array& rows = (*document)["coordinators"].as_array();
  const auto row =
      std::ranges::find_if(rows, [&](const Value& each) { return each["node_id"] == Value(name); });
  if (row == rows.end())
    return fail(Errc::node_not_found, "no coordinator " + name,
                Value{{"hint", "list them: p2p_admin coordinators"}});
  if (row == rows.begin())
    return fail(Errc::conflict, name + " is the writer, and only the standby can be removed",
                Value{{"hint", "to replace the writer, stop it, and run: p2p_admin coordinators recover"}});
  if (auto agreed = confirm_risk(args, cli, name + " will be removed from the cluster"); !agreed)
    return fail(agreed.error());
  session.client().set_timeout(session.timeout());
  const Result<Value> removed =
      session.client().post("/admin/nodes/" + percent_encoded(name) + "/remove", Value::object());
  if (!removed) return fail(removed.error());
  const int status = report_change(cli, *removed, name + " is removed from the cluster");
  cli.terminal.note(
      fmt::format("{0} deletes its copy of the CA's key when it next reaches the writer; if it never runs "
                  "again, erase its disk\n",
                  name));
  return status;
}

Result<int> recover_writer(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> document = fetch_coordinators(session);
  if (!document) return fail(document.error());
  const Array& rows = (*document)["coordinators"].as_array();
  if (rows.size() < 2)
    return fail(
        Errc::conflict, "the cluster has no standby that could become the writer",
        Value{{"hint", "if the only coordinator is lost, restore its backup: p2p_admin restore FILE"}});
  const std::string writer = cell_text(rows[0]["node_id"]), standby = cell_text(rows[1]["node_id"]);
  if (is_running_coordinator(rows[0]))
    return fail(Errc::conflict, "the writer " + writer + " is running, or has only just stopped responding",
                Value{{"hint", "stop it, and wait until 'p2p_admin coordinators' shows it as off"}});
  const std::string effect = fmt::format(
      "{} will become the writer, {} will be removed from the cluster, and unused join and claim tokens will "
      "stop working",
      standby, writer);
  if (auto agreed = confirm_risk(args, cli, effect); !agreed) return fail(agreed.error());
  session.client().set_timeout(session.timeout());
  const Result<Value> recovered = session.client().post("/admin/coordinators/recover", Value::object());
  if (!recovered) return fail(recovered.error());
  const int status =
      report_change(cli, *recovered, fmt::format("{} is the writer, and {} is removed", standby, writer));
  cli.terminal.note("the cluster has no standby now; to add one: p2p_admin token join --coordinator\n");
  return status;
}

}  // namespace

Command coordinators_command() {
  const Command rm{
      .name = "rm",
      .purpose = "remove the standby from the cluster",
      .run = &connected<remove_standby>,
      .arguments = {{.name = "NODE",
                     .purpose = "the name of the standby",
                     .required = true,
                     .value_kind = ValueKind::node}},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin coordinators rm hub2"},
      .description =
          "Revokes the standby's certificate. The standby then deletes its copy of the CA's key and exits.\n"
          "Exits with status 7 if a node was unreachable; that node gets the change when it reconnects."};
  const Command recover{
      .name = "recover",
      .purpose = "make the standby the writer, after the writer is lost for good",
      .run = &connected<recover_writer>,
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin coordinators recover"},
      .description =
          "Removes the earlier writer from the cluster. If that machine starts again, it hands over its "
          "changes to users and revocations, and exits. Unused join and claim tokens stop working.\n"
          "Exits with status 7 if a node was unreachable; that node gets the change when it reconnects."};
  return {.name = "coordinators",
          .purpose = "list the coordinators: the writer and its standby (also rm, recover)",
          .run = &connected<show_coordinators>,
          .option_sets = request_options,
          .examples = {"p2p_admin coordinators", "p2p_admin coordinators recover"},
          .subcommands = {rm, recover},
          .description =
              "The writer changes users, labels and deployments, and admits machines. The standby serves "
              "commands "
              "and logins, and can replace the writer.\nExits with status 7 if a coordinator is off.",
          .any_node = true,
          .prints_list = true};
}

}  // namespace p2p
