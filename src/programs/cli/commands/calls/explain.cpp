// explain: shows which node a call would run on now, and why not on the others.
#include "bridge/target.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/calls/call_arguments.hpp"
#include "cli/connection/absent_nodes.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

constexpr Column explain_columns[] = {
    {.title = "NODE", .member = "node_id", .min_width = 20},
    {.title = "CALL", .member = "call"},
    {.title = "RUNNING", .member = "in_flight", .cell = Cell::count},
    {.title = "LATENCY", .member = "latency_ms", .cell = Cell::milliseconds},
};

std::string explain_summary(const Value& document) {
  const std::string method = cell_text(Cell::method, document["method"], {});
  if (!document["chosen"].is_string() || document["chosen"].as_string().empty())
    return "no node can run " + method;
  return method + " would run on " + cell_text(document["chosen"]);
}

constexpr ListLayout explain_list{"nodes", "explain", explain_columns, &explain_summary, nullptr, false};

/// Why a node was excluded.
std::string reason_text(const Value& reason) {
  if (reason == Value("kind")) return "no: does not match the target";
  if (reason == Value("no_such_method")) return "no: does not have the method";
  if (reason == Value("dead")) return "no: the machine is off";
  if (reason == Value("breaker")) return "no: recent calls to it failed";
  return "no: " + cell_text(reason);
}

/// Joins candidates and excluded nodes into one list for the table.
Value method_rows(Value document) {
  Value rows = Value::array();
  for (Value row : document["candidates"].as_array()) {
    row.set("call", row["node_id"] == document["chosen"] ? "chosen" : "possible");
    rows.push_back(std::move(row));
  }
  for (Value row : document["excluded"].as_array()) {
    row.set("call",
            reason_text(row["reason"]) + (row["detail"].is_null() ? "" : ": " + cell_text(row["detail"])));
    rows.push_back(std::move(row));
  }
  document.set("nodes", std::move(rows));
  return document;
}

Result<int> explain(const Invocation& args, CliContext& cli, NodeSession& session) {
  P2PClient& client = session.client();
  const std::string method = args.text("METHOD");
  const Result<MethodPath> path = MethodPath::parse(method);
  if (!path) return fail(path.error());
  const Result<CallTarget> target = resolve_target(args, cli, client);
  if (!target) return fail(target.error());
  if (target->nothing_matched) {
    cli.terminal.note("no node matches\n");
    return args.has("allow-empty") ? 0 : exit_nothing_matched;
  }
  QueryBuilder query("/methods/" + path->text() + "/explain");
  if (!target->text.empty()) query.add("target", target->text);
  const Result<Value> document = client.get(query.text());
  if (!document) return fail(with_method_hint(client, method, document.error()));
  if (const Result<Target> named = Target::parse(target->text);
      named && named->kind == Target::Kind::node && (*document)["chosen"].is_null())
    warn_of_absent_nodes(cli, client, {std::string(named->name)}, Absent::unknown);
  if (cli.output == OutputFormat::json || cli.output == OutputFormat::yaml)
    print_document(cli.terminal, cli.output, *document);
  else
    print_list(cli, explain_list, method_rows(*document));
  return (*document)["chosen"].is_null() ? exit_nothing_matched : 0;
}

}  // namespace

Command explain_command() {
  return {.name = "explain",
          .purpose = "show which node would run a call, and why the others would not",
          .run = &connected<explain>,
          .arguments = {method_argument},
          .options = {target_option},
          .option_sets = request_options | selector_options,
          .examples = {"p2p_admin explain system.ping", "p2p_admin explain shop.upgrade --target worker"},
          .description = "Does not call the method. Exits with status 8 if no node can run it.",
          .any_node = true,
          .prints_list = true};
}

}  // namespace p2p
