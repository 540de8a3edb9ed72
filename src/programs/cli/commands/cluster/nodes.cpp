// nodes, services: lists them, or shows the details of one.
#include <fmt/format.h>

#include "base/text/lower_case.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/deploy/deployment_marks.hpp"
#include "cli/commands/services/service_copies.hpp"
#include "cli/connection/absent_nodes.hpp"
#include "cli/connection/hints.hpp"
#include "cli/output/column_order.hpp"
#include "cli/output/details.hpp"
#include "cli/output/lists.hpp"
#include "cli/output/one_row.hpp"
#include "service_layer/status/problem_list.hpp"

namespace p2p {
namespace {

/// The node's state directory; empty when this token may not read its settings.
std::string state_dir_of(P2PClient& client) {
  const Result<Value> config = client.get("/config");
  if (!config || !(*config)["keys"].is_array()) return {};
  for (const Value& row : (*config)["keys"].as_array())
    if (row["key"] == Value("node.state_dir") && row["value"].is_string()) return row["value"].as_string();
  return {};
}

/// The API gives the path of a build log relative to the state directory; this makes it absolute.
Value with_whole_log(Value reason, const std::string& state_dir) {
  if (reason["log"].is_string() && !reason["log"].as_string().starts_with('/'))
    reason.set("log", state_dir + '/' + reason["log"].as_string());
  return reason;
}

Value with_whole_logs(Value service, P2PClient& client) {
  Value update = service["update"];
  if (service["reason"]["log"].is_null() && update["reason"]["log"].is_null()) return service;
  const std::string state_dir = state_dir_of(client);
  if (state_dir.empty()) return service;
  if (service["reason"].is_object()) service.set("reason", with_whole_log(service["reason"], state_dir));
  if (update["reason"].is_object()) {
    update.set("reason", with_whole_log(update["reason"], state_dir));
    service.set("update", std::move(update));
  }
  return service;
}

/// The row of a service in the list of the whole cluster; null when no node has it.
Value row_of_cluster(P2PClient& client, const std::string& name) {
  const Result<Value> all = fetch_list(client, QueryBuilder("/services"), service_list);
  if (!all) return Value();
  for (const Value& row : (*all)["services"].as_array())
    if (row["name"] == Value(name) && row["nodes"].size() > 0) return row;
  return Value();
}

/// For a service that only other nodes have: its row in the list of the cluster, and the command for its
/// details.
Result<Value> find_in_cluster(CliContext& cli, P2PClient& client, const std::string& name,
                              const Error& error) {
  Value row = error.code() == Errc::service_not_found ? row_of_cluster(client, name) : Value();
  if (row.is_null()) return fail(with_service_hint(client, name, with_node_hint(client, name, error)));
  if (const std::string coord = coord_option_for(client, row["nodes"]); !coord.empty())
    cli.terminal.note("for its methods and settings, ask a node that runs it: p2p_admin services " + name +
                      coord + '\n');
  return row;
}

/// Prints one object of the API in detail.
Result<int> show_one(CliContext& cli, P2PClient& client, const ListLayout& layout, const std::string& place,
                     const std::string& name) {
  Result<Value> document = client.get(place + percent_encoded(name));
  if (!document) document = find_in_cluster(cli, client, name, document.error());
  if (!document) return fail(document.error());
  const bool is_table = cli.output == OutputFormat::table || cli.output == OutputFormat::wide;
  print_row(cli, layout, is_table ? with_whole_logs(*document, client) : *document);
  return 0;
}

/// Adds the possible sort keys as a hint to the error about a wrong one.
Error with_columns(Error error, const ListLayout& layout) {
  if (error.code() != Errc::invalid_request || !error.message().starts_with("sort: ")) return error;
  std::string titles;
  for (const Column& column : layout.columns)
    titles += (titles.empty() ? "" : ", ") + lower_case(column.title);
  return error.with("hint", "sort by one of " + titles);
}

/// The list has the problems of the connected node; the other nodes say their own.
void add_problems_of_others(const Invocation& args, const CliContext& cli, P2PClient& client,
                            Value& services) {
  QueryBuilder query("/cluster/problems");
  add_selectors(args, query);
  const Result<Value> found = client.get(query.text());
  const Result<Value> nodes =
      found ? fetch_list(client, QueryBuilder("/cluster/nodes"), node_list) : fail(found.error());
  if (!nodes || !(*found)["problems"].is_array() || !(*nodes)["nodes"].is_array()) return;
  const Value status{
      {"nodes", (*nodes)["nodes"]}, {"services", services["services"]}, {"cluster_problems", *found}};
  const std::size_t max_names = cli.terminal.info().out_is_terminal ? names_on_screen : all_names;
  Value lines = Value::array();
  for (const Problem& problem : problems_of(status, cli.clock.wall(), max_names))
    if ((!problem.service.empty() || problem.id.kind == "folder") && !problem.is_warning() &&
        !is_in_own_documents(problem, status["nodes"]))
      lines.push_back(problem.what + "   (" + problem.hint + ')');
  services.set("problems_of_others", std::move(lines));
}

Result<int> show_filtered_list(const Invocation& args, CliContext& cli, NodeSession& session,
                               const ListLayout& layout, const std::string& path) {
  QueryBuilder query(path);
  add_selectors(args, query);
  const ColumnOrder order(layout, args.text("sort"));
  const std::string node_order = order.has_titles() ? order.members() : args.text("sort");
  if (args.has("sort") && (!order.has_titles() || !node_order.empty())) query.add("sort", node_order);
  warn_of_absent_nodes(cli, session.client(), args.all("node"),
                       &layout == &service_list ? Absent::both : Absent::unknown);
  return show_or_watch(args, cli, session, layout, [&] {
    Result<Value> rows = fetch_list(session.client(), query, layout);
    if (rows && &layout == &service_totals_list()) {
      QueryBuilder totals("/cluster/services");
      add_selectors(args, totals);
      add_service_totals(*rows, session.client().get(totals.text()), !node_order.empty());
      mark_deployments(session.client(), *rows);
      add_problems_of_others(args, cli, session.client(), *rows);
    }
    if (rows && order.has_titles()) order.sort(*rows);
    return rows ? rows : fail(with_columns(rows.error(), layout));
  });
}

Result<int> show_one_or_all(const Invocation& args, CliContext& cli, std::string_view argument,
                            const ListLayout& layout, const std::string& row_layout, const std::string& all) {
  Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, !args.has("watch"));
  if (!session) return fail(session.error());
  if (!args.has(argument)) return show_filtered_list(args, cli, **session, layout, all);
  return show_one(cli, (*session)->client(), layout, row_layout, args.text(argument));
}

Result<int> show_nodes(const Invocation& args, CliContext& cli) {
  return show_one_or_all(args, cli, "NODE", node_list, "/cluster/nodes/", "/cluster/nodes");
}

/// The details that the connected node has of a service, followed by its copies on all nodes.
Result<int> show_with_copies(const Invocation& args, CliContext& cli, P2PClient& client) {
  const std::string name = args.text("NAME");
  QueryBuilder query("/cluster/services/" + percent_encoded(name));
  add_selectors(args, query);
  const Result<Value> copies = client.get(query.text());
  if (!copies && copies.error().code() != Errc::not_found) return fail(copies.error());
  if (!copies || !copies->is_object()) {
    Result<int> shown = show_one(cli, client, service_list, "/local/services/", name);
    if (shown) cli.terminal.note("the copies are not listed: the connected node runs an earlier release\n");
    return shown;
  }
  Result<Value> details = client.get("/local/services/" + percent_encoded(name));
  if (!details) details = find_in_cluster(cli, client, name, details.error());
  if (details) {
    if (details->find("calls") != nullptr) details->set("calls", (*copies)["calls"]);
    if (!(*details)["confinement"]["account"].is_null()) details->set("isolation", "account");
    std::erase_if(details->make_object(), [](const Member& member) { return member.first == "confinement"; });
    name_details_by_package(*details);
    cli.terminal.out(details_text(with_whole_logs(*details, client), cli.clock.wall(), cli.terminal) + '\n');
  } else if ((*copies)["copies"].size() == 0 || details.error().code() != Errc::service_not_found) {
    if (const std::string silent = unreported_nodes_text((*copies)["nodes"]); !silent.empty())
      cli.terminal.note(silent.substr(1) + '\n');
    return fail(details.error());
  }
  cli.terminal.out(service_copies_text(*copies, table_style(cli)));
  return 0;
}

Result<int> show_services(const Invocation& args, CliContext& cli) {
  if (cli.output != OutputFormat::table && cli.output != OutputFormat::wide)
    return show_one_or_all(args, cli, "NAME", service_list, "/local/services/", "/services");
  Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, !args.has("watch"));
  if (!session) return fail(session.error());
  if (args.has("NAME")) return show_with_copies(args, cli, (*session)->client());
  return show_filtered_list(args, cli, **session, service_totals_list(), "/services");
}

constexpr Option sort_option{
    "--sort", "COL",
    "sort by these columns or JSON fields, separated by commas; '-' before one reverses its order"};

}  // namespace

Command nodes_command() {
  return {.name = "nodes",
          .purpose = "list nodes, or show the details of one",
          .run = &show_nodes,
          .arguments = {{.name = "NODE",
                         .purpose = "show the details of this node",
                         .value_kind = ValueKind::node}},
          .options = {sort_option},
          .option_sets = request_options | watch_options | selector_options,
          .examples = {"p2p_admin nodes", "p2p_admin nodes --status alive -o name",
                       "p2p_admin nodes --sort -cpu", "p2p_admin nodes web-1 -o json"},
          .any_node = true,
          .label = "nodes [NODE]",
          .prints_list = true};
}

Command services_command() {
  return {.name = "services",
          .purpose = "list services, or show the details of one",
          .run = &show_services,
          .arguments = {{.name = "NAME",
                         .purpose = "show the details of this service, and each copy with health and metrics",
                         .value_kind = ValueKind::service}},
          .options = {sort_option},
          .option_sets = request_options | watch_options | selector_options,
          .examples = {"p2p_admin services", "p2p_admin services hello"},
          .any_node = true,
          .label = "services [NAME]",
          .prints_list = true};
}

}  // namespace p2p
