// logs: prints the last log lines of the nodes, merged by time, or follows them. Any node of the cluster reads the logs
// of all (GET /cluster/logs); the command connects only to nodes whose log cannot be read that way.
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "auth/access_table.hpp"
#include "cli/cli_context.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/records/log_requests.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/csv.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "cli/output/log_lines.hpp"
#include "net/addresses/local_address.hpp"

namespace p2p {
namespace {

// Reads the logs of nodes over a connection to each. For nodes whose log no other one can read: those that take no calls,
// and those of versions without GET /cluster/logs.

struct DirectLogs {
  Array lines;                  ///< newest last, for each node
  std::vector<Error> failures;  ///< of the nodes that do not respond
};

/// The parameters that choose lines, from --level, --logger, --grep, --since and the selectors.
QueryBuilder log_query(const Invocation& args, std::string_view path) {
  QueryBuilder query{std::string(path)};
  add_selectors(args, query);
  for (const char* key : {"level", "logger", "grep", "since"})
    for (const std::string& value : args.all(key)) query.add(key, value);
  return query;
}

/// How to reach these nodes, which are rows of /cluster/nodes. An access token is for the connected node alone; each of the
/// others gives the user a token of its own.
Result<std::vector<NodeTarget>> log_targets(const Array& nodes, const Invocation& args,
                                            const CliContext& cli) {
  std::vector<NodeTarget> targets;
  for (const Value& node : nodes) {
    Result<NodeTarget> target = resolve_node(args, cli.environment);
    if (!target) return fail(target.error());
    if (node["self"] != Value(true) && node["dial_out"] == Value(true))
      return fail(Errc::unavailable,
                  cell_text(node["node_id"]) +
                      " dials out, so only a coordinator can fetch its log; connect to one with --coord");
    if (node["self"] != Value(true)) {
      const auto at =
          Endpoint::parse(node["address"].as_string(), static_cast<std::uint16_t>(node["port"].as_int()));
      if (!at) return fail(at.error());
      target->coord = is_local_address(*at) ? fmt::format("127.0.0.1:{}", at->port) : at->text();
      if (!ApiKeyText::is_one(target->token.reveal())) target->token = Secret();
    }
    targets.push_back(*std::move(target));
  }
  return targets;
}

DirectLogs fetch_direct_logs(std::vector<NodeTarget> nodes, const Invocation& args, CliContext& cli,
                             std::int64_t wanted) {
  DirectLogs logs;
  for (NodeTarget& node : nodes) {
    const auto session = NodeSession::open_at(args, cli, std::move(node));
    Result<Value> log = session
                            ? fetch_log_pages((*session)->client(), log_query(args, "/logs"), "logs", wanted)
                            : fail(session.error());
    if (log)
      std::ranges::copy((*log)["logs"].as_array(), std::back_inserter(logs.lines));
    else
      logs.failures.push_back(std::move(log.error()));
  }
  return logs;
}

/// Keeps the newest `wanted` lines, oldest first. Lines of the same time stay in their order.
void merge_log_lines(Array& lines, std::int64_t wanted) {
  std::multimap<std::string, Value> sorted;
  for (Value& line : lines) sorted.emplace(line["timestamp"].as_string(), std::move(line));
  lines.clear();
  for (auto& [time, line] : sorted) lines.push_back(std::move(line));
  if (std::cmp_greater(lines.size(), wanted)) lines.erase(lines.begin(), lines.end() - wanted);
}

void print_log_heading(CliContext& cli) {
  if (cli.output == OutputFormat::csv)
    cli.terminal.out(csv_line({"TIME", "NODE", "LEVEL", "LOGGER", "MESSAGE", "FIELDS"}));
}

void print_log_line(CliContext& cli, const Value& line) {
  if (cli.output == OutputFormat::table || cli.output == OutputFormat::wide ||
      cli.output == OutputFormat::name)
    cli.terminal.out(log_line_text(line, cli.terminal));
  else if (cli.output == OutputFormat::csv)
    cli.terminal.out(csv_line({line["timestamp"], line["node"], line["level"], line["logger"],
                               line["message"], log_line_fields(line)}));
  else
    print_document(cli.terminal, OutputFormat::ndjson, line);
}

/// Whether the connected node is of a version without GET /cluster/logs.
bool has_no_cluster_log(const Error& error) { return error.code() == Errc::not_found; }

/// Rows of /cluster/nodes of the nodes to read when the connected node cannot read them: the selected ones, and without
/// selectors that node itself.
Result<Array> select_nodes(const Invocation& args, P2PClient& client) {
  QueryBuilder query("/cluster/nodes");
  bool selects = false;
  for (const char* key : {"node", "role", "tag", "status", "label", "where"})
    for (const std::string& value : args.all(key)) {
      query.add(key, value);
      selects = true;
    }
  if (!selects) return Array{Value{{"self", true}}};
  const Result<Value> nodes = client.get(query.text());
  if (!nodes) return fail(nodes.error());
  Array selected;
  for (const Value& node : (*nodes)["nodes"].as_array())
    if (node["status"] != Value("dead") && node["status"] != Value("left")) selected.push_back(node);
  if (selected.empty() && !args.has("allow-empty")) return fail(no_node_matches());
  return selected;
}

// ---- the last lines

struct NodeLogs {
  Array lines;
  Value accounts;           ///< of each node: {"node_id", "outcome", "error"}; null for an older node
  bool is_complete = true;  ///< no node that was asked failed
};

/// Reads the logs of all `nodes` over connections of their own. An error when none can be read.
Result<void> add_direct_logs(const Array& nodes, const Invocation& args, CliContext& cli, std::int64_t wanted,
                             NodeLogs& logs) {
  Result<std::vector<NodeTarget>> targets = log_targets(nodes, args, cli);
  if (!targets) return fail(targets.error());
  DirectLogs found = fetch_direct_logs(*std::move(targets), args, cli, wanted);
  if (!found.failures.empty() && found.failures.size() == nodes.size() && logs.lines.empty())
    return fail(std::move(found.failures.front()));
  for (const Error& failure : found.failures) cli.terminal.err("not included: " + failure.message() + '\n');
  logs.is_complete = logs.is_complete && found.failures.empty();
  std::ranges::move(found.lines, std::back_inserter(logs.lines));
  merge_log_lines(logs.lines, wanted);
  return {};
}

/// Whether only the node itself can give its log: it takes no calls, or its version has no method for that.
bool is_read_directly(const Value& account) {
  return account["outcome"] == Value("draining") || account["outcome"] == Value("no_such_method");
}

/// Names the nodes without lines on stderr. Dead ones are no failure unless the user has named them.
void report_silent_nodes(const Invocation& args, CliContext& cli, NodeLogs& logs) {
  const std::vector<std::string> named = named_nodes(args);
  std::string dead;
  for (const Value& account : logs.accounts.as_array()) {
    const std::string node = cell_text(account["node_id"]), outcome = cell_text(account["outcome"]);
    const bool may_be_missing =
        args.has("allow-empty") && account["error"]["data"]["code"] == Value(errc_name(Errc::node_not_found));
    if (account["note"].is_string()) cli.terminal.note(node + ": " + cell_text(account["note"]) + '\n');
    if (outcome == "ok" || is_read_directly(account) || may_be_missing) continue;
    if (outcome == "dead") {
      dead += (dead.empty() ? "" : ", ") + node;
      if (std::ranges::find(named, node) != named.end()) logs.is_complete = false;
      continue;
    }
    const std::string message = cell_text(account["error"]["message"]);
    cli.terminal.err("not included: " + (message.starts_with(node) ? "" : node + ": ") +
                     (message == "-" ? outcome : message) + '\n');
    logs.is_complete = false;
  }
  if (!dead.empty()) cli.terminal.err("not included: " + dead + ": off\n");
}

/// The newest `wanted` lines of the chosen nodes, oldest first.
Result<NodeLogs> fetch_logs(const Invocation& args, CliContext& cli, P2PClient& client, std::int64_t wanted) {
  NodeLogs logs;
  Result<Value> found = fetch_log_pages(client, log_query(args, "/cluster/logs"), "logs", wanted);
  if (!found && !has_no_cluster_log(found.error())) return fail(found.error());
  if (!found) {
    const Result<Array> nodes = select_nodes(args, client);
    if (!nodes) return fail(nodes.error());
    if (auto added = add_direct_logs(*nodes, args, cli, wanted, logs); !added) return fail(added.error());
    return logs;
  }
  logs.accounts = (*found)["nodes"];
  logs.lines = std::move((*found).make_object().front().second.make_array());
  if (wanted == 0) return logs;
  if (logs.accounts.size() == 0 && !args.has("allow-empty")) return fail(no_node_matches());
  Array direct;
  if (std::ranges::any_of(logs.accounts.as_array(), is_read_directly)) {
    const Result<Value> known = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list);
    if (!known) return fail(known.error());
    for (const Value& account : logs.accounts.as_array())
      for (const Value& row : (*known)["nodes"].as_array())
        if (is_read_directly(account) && row["node_id"] == account["node_id"]) direct.push_back(row);
  }
  if (!direct.empty())
    if (auto added = add_direct_logs(direct, args, cli, wanted, logs); !added) return fail(added.error());
  report_silent_nodes(args, cli, logs);
  return logs;
}

// ---- new lines

/// Prints the stream of one node's log or of all.
class LogPrinter {
 public:
  explicit LogPrinter(CliContext& cli) : cli_(cli) {}

  void show(const Value& row) {
    if (row["message"].is_null() && row["logger"].is_null()) return show_notice(row);
    print_log_line(cli_, row);
  }

 private:
  void show_notice(const Value& row) {
    const std::string node = cell_text(row["node"]), outcome = cell_text(row["outcome"]);
    if (!row["dropped"].is_null())
      return note(fmt::format(
          "{} {}{} missing from this output: the log was written faster than it was read",
          cell_text(row["dropped"]), row["dropped"] == Value(1) ? "line" : "lines",
          (row["node"].is_null() ? "" : " of " + node) + (row["dropped"] == Value(1) ? " is" : " are")));
    if (row["outcome"].is_null()) return;
    if (outcome != "ok") {
      silent_.insert(node);
      return note(node + (outcome == "dead" || outcome == "draining" ? " is " + outcome : ": " + outcome) +
                  "; its log lines are missing");
    }
    note(silent_.erase(node) > 0 ? node + " is responding again; following its log"
                                 : node + " has joined; following its log too");
  }
  /// Also with --quiet, because a stream has no exit status that could tell of a gap.
  void note(const std::string& text) { cli_.terminal.err("--- " + text + " ---\n"); }

  CliContext& cli_;
  std::set<std::string> silent_;
};

Result<int> follow_logs(const Invocation& args, CliContext& cli, NodeSession& session,
                        std::string_view path) {
  LogPrinter printer(cli);
  return follow_log_rows(args, cli, session, log_query(args, path),
                         [&printer](const Value& row) { printer.show(row); });
}

/// For a connected node that cannot follow others.
Result<int> follow_one(const Invocation& args, CliContext& cli, P2PClient& client) {
  const Result<Array> nodes = select_nodes(args, client);
  if (!nodes) return fail(nodes.error());
  if (nodes->size() != 1)
    return fail(
        Errc::invalid_params,
        fmt::format("{} nodes match, and {} runs an older release that can follow the log of only one node",
                    nodes->size(), client.address()),
        Value{{"hint", "choose one node with --node NAME"}});
  Result<std::vector<NodeTarget>> targets = log_targets(*nodes, args, cli);
  if (!targets) return fail(targets.error());
  const auto session = NodeSession::open_at(args, cli, std::move(targets->front()), false);
  if (!session) return fail(session.error());
  (*session)->cancel_without_reader(cli.terminal);
  return follow_logs(args, cli, **session, "/logs");
}

/// `service`: must exist; empty: any.
Result<int> follow(const Invocation& args, CliContext& cli, NodeSession& session,
                   const std::string& service) {
  if (!service.empty())
    if (auto found = find_logging_service(session.client(), service); !found) return fail(found.error());
  session.cancel_without_reader(cli.terminal);
  print_log_heading(cli);
  Result<int> ended = follow_logs(args, cli, session, "/cluster/logs");
  if (ended || !has_no_cluster_log(ended.error())) return ended;
  return follow_one(args, cli, session.client());
}

/// Writes --since and --level as nodes of every release read them.
Invocation for_any_release(Invocation args, WallTime now) {
  if (args.has("since")) args.set_values("since", {args.past_time("since", now)});
  if (args.text("level") == "warning") args.set_values("level", {"warn"});
  return args;
}

Result<int> show_logs(const Invocation& given, CliContext& cli) {
  const Invocation args = for_any_release(given, cli.clock.wall());
  const auto tail =
      args.number("tail", args.has("since") ? max_log_lines : default_log_lines, 0, max_log_lines);
  if (!tail) return fail(tail.error());
  if (cli.output == OutputFormat::name && args.has("output"))
    return fail(Errc::invalid_params, "log lines cannot be printed with -o name",
                Value{{"hint", "use -o table, json, yaml, ndjson or csv"}});
  if (asks_for_journal(args)) return show_journal(args, cli, *tail);
  if (args.has("until"))
    return fail(Errc::invalid_params, "--until applies only to the journal",
                Value{{"hint", "add --unit NAME or --journal"}});
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, !args.has("follow"));
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  if (auto known = check_selection(args, cli, **session); !known) return fail(known.error());
  const std::string service = args.text("service");
  const bool is_name = !service.empty() && service.find_first_of("*?[") == service.npos;
  if (args.has("follow")) return follow(args, cli, **session, is_name ? service : "");
  Result<NodeLogs> logs = fetch_logs(args, cli, client, *tail == 0 ? 0 : *tail + 1);  // are there more?
  if (!logs) return fail(logs.error());
  const bool truncated = std::cmp_greater(logs->lines.size(), *tail);
  if (truncated) logs->lines.erase(logs->lines.begin(), logs->lines.end() - *tail);
  if (truncated && !args.has("tail"))
    cli.terminal.err(fmt::format("older lines are not shown, only the last {}; {}\n", *tail,
                                 *tail < max_log_lines
                                     ? "use --tail N or --since to see more"
                                     : "filter with --node, --level or --grep to see older ones"));
  if (is_name && logs->lines.empty())  // the log may have lines of a removed service
    if (auto found = find_logging_service(client, service); !found) return fail(found.error());
  const int code = logs->is_complete ? 0 : exit_partial;
  if (cli.output != OutputFormat::json && cli.output != OutputFormat::yaml) {
    print_log_heading(cli);
    for (const Value& line : logs->lines) print_log_line(cli, line);
    return code;
  }
  const std::size_t total = logs->lines.size();
  Value document{{"logs", Value(std::move(logs->lines))}, {"total", total}, {"truncated", truncated}};
  if (!logs->accounts.is_null()) document.set("nodes", std::move(logs->accounts));
  print_document(cli.terminal, cli.output, document);
  return code;
}

}  // namespace

Command logs_command() {
  return {
      .name = "logs",
      .purpose = "show or follow the nodes' logs or the machines' journals",
      .run = &show_logs,
      .options =
          {{.names = "-f,--follow", .purpose = "keep printing new lines until Ctrl-C"},
           {.names = "--level",
            .value = "LEVEL",
            .purpose = "show only lines of this level or higher",
            .choices = "trace|debug|info|warn|error"},
           {"--since", "DUR|TIME", "show lines since this time: 5m, 1h30m, today or '2026-11-22 14:30'"},
           {"--tail", "N", "show the last N lines", "100, or 10 with -f"},
           {"--grep", "TEXT", "show only lines whose message contains this text"},
           {.names = "--logger",
            .value = "GLOB",
            .purpose =
                "show only lines from these components (loggers), such as Http or 'Service.*'; repeatable",
            .repeatable = true},
           {.names = "-u,--unit",
            .value = "GLOB",
            .purpose = "show the systemd journal of this unit, such as nginx or 'php*'; repeatable",
            .repeatable = true},
           {.names = "--journal", .purpose = "show the whole systemd journal"},
           {"--priority", "LEVEL",
            "show journal entries of this priority or a more severe one: emerg, alert, crit, err, warning, "
            "notice, info, debug"},
           {"--until", "DUR|TIME", "show journal entries up to this time"}},
      .option_sets = request_options | selector_options,
      .examples = {"p2p_admin logs --since 5m --level warn",
                   "p2p_admin logs -f --node 'web-*' --grep timeout",
                   "p2p_admin logs -f --service hello -o ndjson",
                   "p2p_admin logs --unit nginx --since 1h --label env=prod",
                   "p2p_admin logs -f --priority err"},
      .description =
          "Merges the lines of all nodes by time. With --follow, nodes that join later are included.\n"
          "--service shows the lines of that service, under systemd also those from before a restart. With "
          "--unit, it selects machines.\n"
          "With --unit, --journal or --priority, it reads the machines' systemd journals instead of the "
          "nodes' own logs. That requires the admin role, or a rule that allows the action `logs` (see "
          "`allow`).",
      .any_node = true,
      .prints_list = true};
}

}  // namespace p2p
