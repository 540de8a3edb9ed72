// hub ls | add | rm.
#include <algorithm>

#include <fmt/format.h>

#include "cli/command_line/invocation.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/removal_plan.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/changes.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "cli/output/one_row.hpp"

namespace p2p {
namespace {

bool is_running_hub(const Value& row) { return row["status"] == Value("running"); }

std::string hubs_summary(const Value& document) {
  const Array& rows = document["hubs"].as_array();
  if (rows.empty()) return "no hubs; to add one: p2p_admin hub add NODE --address HOST:PORT";
  const auto running = std::ranges::count_if(rows, &is_running_hub);
  std::string text = fmt::format("{} of {} running", running, rows.size());
  for (std::size_t i = 0; i < document["tunnels"].size(); ++i)
    if (const Value& tunnel = document["tunnels"][i];
        tunnel["error"].is_string() && tunnel["hub"].is_string())
      text += fmt::format("; {}: {}", cell_text(tunnel["hub"]), cell_text(tunnel["error"]));
  return text;
}

constexpr Column hub_columns[] = {
    {.title = "NODE", .member = "node_id"},
    {.title = "ADDRESS", .member = "address"},
    {.title = "PORT", .member = "port"},
    {.title = "USERS", .member = "users"},
    {.title = "STATUS", .member = "status", .cell = Cell::state},
    {.title = "MACHINES", .member = "machines"},
};
constexpr ListLayout hub_list{"hubs", "hub ls", hub_columns, &hubs_summary, nullptr, false};

Result<Value> fetch_hubs(NodeSession& session) {
  Result<Value> document = session.client().get("/cluster/hubs");
  if (document && !(*document)["hubs"].is_array())
    return fail(Errc::parse_error, session.address() + ": the response has no list of hubs");
  return document;
}

Result<int> show_hubs(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> document = fetch_hubs(session);
  if (!document) return fail(document.error());
  if (const auto named = args.values_of("NODE"); !named.empty()) {
    Result<int> shown = show_row(cli, hub_list, *document, "hub", named.front());
    if (!shown) return fail(as_unknown_node(session.client(), named.front(), shown.error()));
    return shown;
  }
  print_list(cli, hub_list, *document);
  return std::ranges::all_of((*document)["hubs"].as_array(), &is_running_hub) ? 0 : exit_partial;
}

Result<Value> post_to_hub(const Invocation& args, NodeSession& session, const std::string& action,
                          const Value& request) {
  if (const Result<Value> known = fetch_hubs(session); !known) return known;
  const std::string name = args.text("NODE");
  Result<Value> response = session.client().post("/admin/hubs/" + percent_encoded(name) + action, request);
  if (response || response.error().code() != Errc::not_found) return response;
  return fail(as_unknown_node(session.client(), name, response.error()));
}

void report_moved_hub(CliContext& cli, const Value& added) {
  if (strands_machines(added))
    cli.terminal.err(cell_text(added["hub_loss"]["message"]) +
                     "; a machine that misses this change, or cannot reach the new address, is cut off until "
                     "you start it with another --hub\n");
}

Result<int> make_hub(const Invocation& args, CliContext& cli, NodeSession& session) {
  if (!args.has("address"))
    return fail(Errc::invalid_params,
                "hub add: needs --address HOST:PORT, where the machines that dial out reach the hub");
  const auto port = args.number("port", 0, 1, UINT16_MAX);
  if (!port) return fail(port.error());
  Value request{{"address", args.text("address")}, {"users", args.has("users")}};
  if (args.has("port")) request.set("port", *port);
  QueryBuilder query("");
  if (args.has("dry-run")) query.add("dry_run", "true");
  const Result<Value> added =
      ServiceWarnings(args, cli, session).send_accepted(query, [&](const std::string& target) {
        return post_to_hub(args, session, target, request);
      });
  if (args.has("dry-run")) {
    if (added) report_moved_hub(cli, *added);
    return report_dry_run(cli, added);
  }
  if (!added) return fail(added.error());
  const std::string name = cell_text((*added)["node_id"]), listens = cell_text((*added)["port"]),
                    address = cell_text((*added)["address"]);
  const int status =
      report_change(cli, *added,
                    fmt::format("{} is a hub for {}, and listens on port {}", name,
                                args.has("users") ? "machines and users" : "machines only", listens));
  report_moved_hub(cli, *added);
  if ((*added)["connected"] != Value(true)) {
    cli.terminal.err(
        fmt::format("error: the coordinator cannot connect to it, so no machine can join there: {}; open "
                    "TCP port {} on {}\n",
                    cell_text((*added)["error"]), listens, name));
    return exit_partial;
  }
  cli.terminal.note(fmt::format(
      "{} must lead to that port, which was not tested; to add machines: p2p_admin token join --dial-out\n",
      address));
  return status;
}

Result<int> end_hub(const Invocation& args, CliContext& cli, NodeSession& session) {
  const auto send = [&](const std::string& action) {
    Result<Value> response = post_to_hub(args, session, action, Value{{"force", args.has("force")}});
    if (response) report_hub_loss(cli, *response);
    return response;
  };
  ServiceWarnings warnings(args, cli, session);
  if (args.has("dry-run")) return warnings.dry_run(QueryBuilder("/remove"), send);
  const Result<Value> removed = warnings.request(QueryBuilder("/remove"), send);
  if (!removed) return fail(removed.error());
  return report_change(cli, *removed, cell_text((*removed)["removed"]) + " is no longer a hub");
}

}  // namespace

Command hub_command() {
  const Command ls{.name = "ls",
                   .purpose = "list the hubs, and how many machines each has",
                   .run = &connected<show_hubs>,
                   .arguments = {{.name = "NODE",
                                  .purpose = "show the details of this hub",
                                  .value_kind = ValueKind::node}},
                   .option_sets = request_options,
                   .examples = {"p2p_admin hub ls"},
                   .description = "Exits with status 7 if the connected node has no tunnel to one of them.",
                   .any_node = true,
                   .prints_list = true};
  const Command add{
      .name = "add",
      .purpose = "make a node a hub, or change its settings",
      .run = &connected<make_hub>,
      .arguments = {{.name = "NODE",
                     .purpose = "a running node that all others can reach",
                     .required = true,
                     .value_kind = ValueKind::node}},
      .options = {{"--address", "HOST:PORT", "where the machines that dial out reach the hub; required"},
                  {"--port", "N", "the TCP port on which the hub listens",
                   "that of --address; 8443 if that is below 1024"},
                  {.names = "--users",
                   .purpose =
                       "also let users reach a coordinator at this address, which exposes its whole API"},
                  accept_option,
                  dry_run_option},
      .option_sets = request_options,
      .examples = {"p2p_admin hub add dmz1 --address hub1.example.com:8443",
                   "p2p_admin hub add dmz2 --address hub2.example.com:443 --port 8443"},
      .description =
          "A cluster can have three hubs, and every node connects to all of them. A hub cannot read or forge "
          "what it relays.\n"
          "Exits with status 7 if the coordinator cannot connect to the hub, or a node was unreachable."};
  const Command rm{.name = "rm",
                   .purpose = "let a node stop being a hub; it stays in the cluster",
                   .run = &connected<end_hub>,
                   .arguments = {{.name = "NODE",
                                  .purpose = "the name of the hub",
                                  .required = true,
                                  .value_kind = ValueKind::node}},
                   .options = {accept_option,
                               {.names = "--force", .is_hidden = true},
                               keep_available_spelling,
                               dry_run_option},
                   .option_sets = request_options,
                   .examples = {"p2p_admin hub rm dmz1"}};
  return {.name = "hub",
          .purpose = "manage the hubs for machines that can only dial out (ls, add, rm)",
          .run = &connected<show_hubs>,
          .option_sets = request_options,
          .examples = {"p2p_admin hub", "p2p_admin hub add dmz1 --address hub1.example.com:8443"},
          .subcommands = {ls, add, rm},
          .any_node = true,
          .prints_list = true};
}

}  // namespace p2p
