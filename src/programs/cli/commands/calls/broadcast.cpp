// broadcast: calls one method on many nodes and prints a row for each as it responds.
#include "cli/commands/calls/broadcast.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/calls/broadcast_results.hpp"
#include "cli/commands/calls/call_arguments.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/csv.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "client/response_error.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

/// The last lines on a terminal, redrawn in place while the output above them stays. They must fit into the
/// terminal: lines that have scrolled away cannot be redrawn.
class LiveBlock {
 public:
  explicit LiveBlock(Terminal& terminal) : terminal_(terminal) {}

  /// `text` must end with a line end. Does nothing when the text has not changed.
  void show(const std::string& text) {
    if (text == last_) return;
    std::string drawn;
    if (const auto above = std::ranges::count(last_, '\n'); above > 0)
      drawn = "\x1b[" + std::to_string(above) + 'A';
    for (const char c : text) drawn += c == '\n' ? std::string("\x1b[K\n") : std::string(1, c);
    terminal_.out(drawn + "\x1b[J");
    last_ = text;
  }

 private:
  Terminal& terminal_;
  std::string last_;
};

constexpr std::string_view lines_type = "application/x-ndjson";
constexpr std::chrono::milliseconds redraw_interval{100};  // fast enough for reading
constexpr std::chrono::milliseconds max_total_timeout{3'600'000}, response_margin{250};

/// Prints the rows as they arrive, in the chosen output format.
class BroadcastPrinter {
 public:
  BroadcastPrinter(CliContext& cli, Loop& loop)
      : cli_(cli),
        loop_(loop),
        block_(cli.terminal),
        readable_(cli.output == OutputFormat::table || cli.output == OutputFormat::wide),
        live_(readable_ && cli.terminal.info().out_is_terminal) {}
  BroadcastPrinter(const BroadcastPrinter&) = delete;
  BroadcastPrinter& operator=(const BroadcastPrinter&) = delete;
  ~BroadcastPrinter() { loop_.cancel(timer_); }

  /// Handles a line of the API's stream. False when it is invalid. It continues when the reader of stdout has gone:
  /// to disconnect would cancel the remaining calls.
  bool handle_line(std::string_view line) {
    if (cli_.output == OutputFormat::ndjson)
      cli_.terminal.out(escape_json_controls(std::string(line)) + '\n');
    Result<Value> piece = parse_response_body(line);
    if (!piece) return false;
    if (const auto row = results.apply(*std::move(piece))) show(*row);
    if (live_ && timer_ == 0) draw_soon();
    return true;
  }
  void handle_document(const Value& document) {
    results.apply_document(document);
    for (std::size_t at = 0; at < results.total(); ++at) {
      if (cli_.output == OutputFormat::ndjson)
        print_document(cli_.terminal, OutputFormat::ndjson, results.row(at));
      show(at);
    }
    if (cli_.output == OutputFormat::ndjson)
      print_document(cli_.terminal, OutputFormat::ndjson, Value{{"summary", results.summary()}});
  }
  /// Prints a row for each node that has not responded.
  void print_unfinished(std::string_view outcome, const Error& why) {
    for (const std::size_t at : results.mark_unfinished(outcome, why)) show(at);
  }
  void finish() {
    if (live_) return block_.show(results.final_text(table_style(cli_), cli_.terminal.info().lines));
    if (readable_) return cli_.terminal.out(results.count_text() + '\n');
    if (cli_.output == OutputFormat::csv) return print_csv();
    if (cli_.output == OutputFormat::json || cli_.output == OutputFormat::yaml)
      print_document(cli_.terminal, cli_.output, results.document());
  }

  BroadcastResults results;

 private:
  /// In a pipe each row is printed once.
  void show(std::size_t at) {
    if (readable_ && !live_) cli_.terminal.out(results.row_text(at, table_style(cli_)) + '\n');
    if (cli_.output == OutputFormat::name) cli_.terminal.out(cell_text(results.row(at)["node_id"]) + '\n');
  }
  void print_csv() {
    cli_.terminal.out(csv_line({"NODE", "OUTCOME", "TOOK", "RESULT", "ERROR"}));
    for (std::size_t at = 0; at < results.total(); ++at) {
      const Value& row = results.row(at);
      const Value& result = row["result"];
      cli_.terminal.out(
          csv_line({row["node_id"], row["outcome"], row["duration_ms"],
                    result.is_array() || result.is_object() ? Value(json::dump(result)) : result,
                    row["error"]["message"]}));
    }
  }
  void draw_soon() {
    timer_ = loop_.post_at(std::max(loop_.clock().now(), drawn_ + redraw_interval), [this] {
      timer_ = 0;
      drawn_ = loop_.clock().now();
      block_.show(results.text(table_style(cli_), cli_.terminal.info().lines - 1));
    });
  }

  CliContext& cli_;
  Loop& loop_;
  LiveBlock block_;
  const bool readable_, live_;
  Executor::TimerId timer_ = 0;
  Instant drawn_{};
};

/// With --timeout the node ends the broadcast itself, so that each row says why.
ClientRequest limited_request(const Invocation& args, Value body, P2PClient& client) {
  ClientRequest request{.method = "POST", .target = "/admin/broadcast"};
  if (const auto left = client.time_left(); left && args.has("timeout")) {
    body.set("total_timeout_ms", std::min(*left, max_total_timeout).count());
    client.set_timeout(*left + response_margin);
  }
  request.body = json::dump(body);
  return request;
}

Result<ClientRequest> broadcast_request(const Invocation& args, Value body, P2PClient& client) {
  ClientRequest request = limited_request(args, std::move(body), client);
  if (args.has("no-cache")) request.headers = "Cache-Control: no-cache\r\n";
  const std::string key = args.text("idempotency-key");
  if (key.empty()) return request;
  if (key.size() > 64 || !std::ranges::all_of(key, [](char c) { return c > ' ' && c <= '~'; }))
    return fail(Errc::invalid_params,
                "--idempotency-key: expected a single word of at most 64 visible ASCII characters");
  request.headers += "Idempotency-Key: " + key + "\r\n";
  return request;
}

/// `summary`: of a broadcast or of its dry run.
void name_left_nodes(CliContext& cli, const Value& summary) {
  if (summary["left"].size() > 0)
    cli.terminal.err("not included: " + cell_text(summary["left"]) + ": left the cluster\n");
  if (summary["away"].size() > 0) cli.terminal.note("roaming and away: " + cell_text(summary["away"]) + '\n');
}

/// Whether the plan leaves out a machine that has left the cluster and is not roaming.
bool leaves_out_machines(const Value& plan) {
  const Value &left = plan["left"], &away = plan["away"];
  return left.is_array() && std::ranges::any_of(left.as_array(), [&](const Value& id) {
           return !away.is_array() || std::ranges::count(away.as_array(), id) == 0;
         });
}

/// On protected contexts, and for methods that need the role admin: finds out with a dry run which nodes
/// would be called, asks for confirmation, and limits the broadcast to these nodes. Returns whether that
/// has left out machines that count.
Result<bool> confirm_broadcast(const Invocation& args, CliContext& cli, NodeSession& session,
                               const Value& known, Value& body) {
  if (args.has("yes") || args.has("dry-run")) return false;
  if (!session.is_protected() && known["role"] != Value("admin")) return false;
  Value plan = body;
  plan.set("dry_run", true);
  const Result<Value> chosen = session.client().post("/admin/broadcast", plan);
  if (!chosen) return fail(chosen.error());
  std::vector<std::string> nodes;
  for (const Value& row : (*chosen)["results"].as_array()) nodes.push_back(cell_text(row["node_id"]));
  if (nodes.empty()) return false;
  name_left_nodes(cli, *chosen);  // the broadcast itself will not select them
  select_nodes(body, nodes);
  if (auto agreed = confirm_nodes(args, cli, session, args.text("METHOD"), nodes); !agreed)
    return fail(agreed.error());
  return leaves_out_machines(*chosen) && !args.has("first") && !args.has("quorum");
}

Result<void> stream_rows(P2PClient& client, ClientRequest request, BroadcastPrinter& progress) {
  request.headers += fmt::format("Accept: {}\r\n", lines_type);
  const Result<ClientResponse> response = client.stream(
      std::move(request), lines_type, [&](std::string_view line) { return progress.handle_line(line); });
  if (!response) return fail(response.error());
  if (response->status >= 400) return fail(parse_response(*response, client.address()).error());
  if (progress.results.summary().is_null())
    return fail(Errc::node_unreachable,
                client.address() + " closed the connection before the end of the response");
  return {};
}

/// With an idempotency key or --dry-run the response is one document, otherwise a stream of rows.
Result<void> send_broadcast(const Invocation& args, P2PClient& client, ClientRequest request,
                            BroadcastPrinter& progress) {
  if (args.has("idempotency-key") || args.has("dry-run")) {
    const Result<ClientResponse> response = client.send(std::move(request));
    const Result<Value> document =
        response ? parse_response(*response, client.address()) : fail(response.error());
    if (!document) return fail(document.error());
    progress.handle_document(*document);
    return {};
  }
  return stream_rows(client, std::move(request), progress);
}

/// Ctrl-C cancels the calls only if the node learns of it, and has no results that were lost with the connection.
std::string_view outcome_of_unfinished(const Invocation& args, CliContext& cli, const P2PClient& client,
                                       const Value& seen) {
  if (!client.cancelled()) return "unknown";
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open_unchecked(args, cli, false);
  if (!session || (*session)->address() != client.address()) return "unknown";
  (*session)->client().set_timeout(std::chrono::seconds(2));
  const Result<Value> known =
      (*session)->client().remove("/admin/broadcast/" + cell_text(seen["broadcast_id"]));
  const auto finished = [](const Value& document) {
    return std::ranges::count_if(document["results"].as_array(), [](const Value& row) {
      return row["outcome"].is_string() && row["outcome"] != Value("cancelled");
    });
  };
  return known && (*known)["results"].is_array() && finished(*known) <= finished(seen) ? "cancelled"
                                                                                       : "unknown";
}

/// `enough`: the number of successes that counts as ok; 0: all nodes.
int broadcast_exit_code(const Invocation& args, const BroadcastResults& board, std::int64_t enough,
                        bool has_left_out) {
  const Value& summary = board.summary();
  if (board.total() == 0 && !leaves_out_machines(summary))
    return args.has("allow-empty") ? 0 : exit_nothing_matched;
  if (summary["dry_run"] == Value(true)) return 0;
  if (enough > 0) return std::cmp_greater_equal(board.ok(), enough) ? 0 : exit_partial;
  // A node of 1.5.0 does not say whether the broadcast is complete.
  const bool is_complete = summary["complete"].is_null()
                               ? summary["quorum_reached"] == Value(true) ||
                                     (board.ok() == board.total() && !leaves_out_machines(summary))
                               : summary["complete"] == Value(true);
  return is_complete && !has_left_out ? 0 : exit_partial;
}

Result<int> broadcast(const Invocation& args, CliContext& cli) {
  Result<Value> body = broadcast_body(args);
  if (!body) return fail(body.error());
  const auto enough = args.number(args.has("min-ok") ? "min-ok" : "first", 0, 1, 1'000'000);
  if (!enough) return fail(enough.error());
  Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, false);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  if (!(*session)->deadline())
    client.set_timeout((*session)->timeout());  // for the requests before the broadcast
  if (auto checked = check_selection(args, cli, **session, UnknownNodes::allow); !checked)
    return fail(checked.error());
  const std::string method = args.text("METHOD");
  const Result<Value> known = fetch_method_info(client, method);
  if (!known) return fail(known.error());
  Result<Value> parameters = call_parameters(args, [&] { return *known; });
  if (!parameters) return fail(parameters.error());
  body->set("params", *std::move(parameters));
  const Result<bool> has_left_out = confirm_broadcast(args, cli, **session, *known, *body);
  if (!has_left_out) return fail(has_left_out.error());
  const Result<ClientRequest> request = broadcast_request(args, *std::move(body), client);
  if (!request) return fail(request.error());
  if (!(*session)->deadline()) client.set_timeout({});

  BroadcastPrinter progress(cli, client.loop());
  const Result<void> done = send_broadcast(args, client, *request, progress);
  if (!done && progress.results.total() == 0) return fail(with_method_hint(client, method, done.error()));
  if (!done)
    progress.print_unfinished(outcome_of_unfinished(args, cli, client, progress.results.document()),
                              done.error());
  progress.finish();
  name_left_nodes(cli, progress.results.summary());
  if (!done)
    return print_error(cli.terminal, OutputFormat::table, done.error());  // stdout has the rows known so far
  if (const std::string hint = progress.results.hint(); !hint.empty())
    cli.terminal.note("hint:  " + hint + '\n');
  return broadcast_exit_code(args, progress.results, *enough, *has_left_out);
}

}  // namespace

Result<Value> broadcast_body(const Invocation& args) {
  Value body{{"method", args.text("METHOD")}};
  if (Value select = selectors_of(args); select.size() > 0) body.set("select", std::move(select));
  for (const auto& [key, member] :
       {std::pair{"batch", "batch"}, {"max-failures", "max_failures"}, {"quorum", "quorum"}})
    if (args.has(key)) body.set(member, parse_amount(args.text(key)));
  for (const auto& [key, member] :
       {std::pair{"batch-wait", "batch_wait_ms"}, {"node-timeout", "timeout_ms"}}) {
    const auto span = args.duration(key, {});
    if (!span) return fail(span.error());
    if (args.has(key)) body.set(member, span->count());
  }
  const auto first = args.number("first", 0, 1, 1'000'000);
  if (!first) return fail(first.error());
  if (*first > 0) body.set("first", *first);
  for (const auto& [key, member] : {std::pair{"include-self", "include_self"}, {"dry-run", "dry_run"}})
    if (args.has(key)) body.set(member, true);
  return body;
}

Result<BroadcastResults> show_broadcast(const Invocation& args, CliContext& cli, NodeSession& session,
                                        Value body, std::string (*result_text)(const Value& result)) {
  P2PClient& client = session.client();
  const ClientRequest request = limited_request(args, std::move(body), client);
  if (!session.deadline()) client.set_timeout({});
  BroadcastPrinter progress(cli, client.loop());
  progress.results.result_text = result_text;
  const Result<void> done = stream_rows(client, request, progress);
  if (!done && progress.results.total() == 0) return fail(done.error());
  if (!done)
    progress.print_unfinished(outcome_of_unfinished(args, cli, client, progress.results.document()),
                              done.error());
  progress.finish();
  if (!done) (void)print_error(cli.terminal, OutputFormat::table, done.error());
  return std::move(progress.results);
}

BroadcastResults show_as_broadcast(CliContext& cli, Loop& loop,
                                   const std::function<Result<void>(const LineHandler&)>& read,
                                   std::string (*result_text)(const Value& result)) {
  BroadcastPrinter progress(cli, loop);
  progress.results.result_text = result_text;
  const Result<void> done = read([&](std::string_view line) { return progress.handle_line(line); });
  if (!done) progress.print_unfinished("unknown", done.error());
  progress.finish();
  if (!done) (void)print_error(cli.terminal, OutputFormat::table, done.error());
  return std::move(progress.results);
}

Command broadcast_command() {
  return {
      .name = "broadcast",
      .purpose = "call a method on many nodes and print the results as they arrive",
      .run = &broadcast,
      .arguments = {method_argument, parameter_argument},
      .options = {data_option,
                  {"--batch", "N|N%", "call this many nodes at a time", "64"},
                  {"--batch-wait", "DUR", "wait this long before calling the next batch of nodes"},
                  {"--max-failures", "N|N%",
                   "stop calling further nodes when more than N have failed; 0 stops at the first failure"},
                  {"--first", "N", "stop after N nodes have succeeded, and exit with status 0"},
                  {"--quorum", "N|N%|majority",
                   "like --first, but also stop as soon as N successes are no longer possible"},
                  {"--min-ok", "N", "exit with status 0 if at least N nodes succeeded"},
                  {"--node-timeout", "DUR", "time limit for the call on each node", "the method's timeout"},
                  {.names = "--include-self", .purpose = "also call the node that you are connected to"},
                  {"--idempotency-key", "KEY",
                   "make retries safe: repeating a broadcast with the same KEY within 10 minutes returns the "
                   "first response and calls no node"},
                  no_cache_option,
                  {.names = "--dry-run", .purpose = "list the selected nodes without calling them"}},
      .option_sets = fleet_change_options,
      .examples = {"p2p_admin broadcast system.get_system_info --role worker",
                   "p2p_admin broadcast shop.upgrade version=1.2 --batch 25% --max-failures 0",
                   "p2p_admin broadcast system.get_system_info -o json | jq '.results[].result.hostname'"},
      .description =
          "Prints one row per node, with its result or error. Without selectors, it calls all nodes except "
          "the one you are connected to. The command returns after the last response, or after --timeout if "
          "you set it. Ctrl-C cancels the calls that are still running.\n"
          "Exits with status 7 if a selected node failed or is off, unless it is roaming and away, and with "
          "status 8 if no node matched.",
      .prints_list = true};
}

}  // namespace p2p
