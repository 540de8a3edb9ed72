// status: prints one screen with the problems and the state of the cluster.
#include "cli/commands/cluster/status.hpp"

#include <algorithm>
#include <cmath>
#include <set>

#include <fmt/format.h>

#include "cli/command_line/invocation.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/csv.hpp"
#include "cli/output/lists.hpp"
#include "cli/output/quorum_text.hpp"
#include "cli/output/table.hpp"
#include "cli/output/watch.hpp"
#include "client/metrics_snapshot.hpp"
#include "client/response_error.hpp"
#include "model/problems/problem_table.hpp"

namespace p2p {
namespace {

double number(const Value& value) {
  return value.kind() == Value::Kind::integer || value.kind() == Value::Kind::real ? value.as_double() : 0;
}

std::string own_place(const Value& status) {
  for (const Value& node : status["nodes"].as_array())
    if (node["self"] == Value(true))
      return (node["dial_out"] == Value(true) ? "" : "on ") + cell_text(Cell::address, node, {});
  return "on -";
}

std::string uptime_text(const Value& health) {
  return text_of_duration(
      std::chrono::milliseconds(static_cast<std::int64_t>(1000 * number(health["uptime_seconds"]))));
}

std::string traffic_text(const Value& status) {
  const Value &requests = status["cluster"]["request_stats"], &figures = status["figures"];
  const double total = number(requests["total_requests"]);
  if (total == 0) return "no calls yet";
  const double rate = figures["calls_per_second"].is_null()
                          ? total / std::max(1.0, number(status["health"]["uptime_seconds"]))
                          : number(figures["calls_per_second"]);
  std::string text =
      fmt::format("{}, {:.4g}% ok, {:.3g}/s{}", quantity(static_cast<std::size_t>(total), "call"),
                  100 * number(requests["success_rate"]), rate,
                  figures["calls_per_second"].is_null() ? " on average" : "");
  if (!figures["p95_ms"].is_null()) text += ", p95 " + cell_text(Cell::milliseconds, figures["p95_ms"], {});
  const std::size_t running = requests["active_request_counts"].size();
  if (running > 0) text += fmt::format(", running: {}", cell_text(requests["active_request_counts"]));
  return text;
}

/// `totals`: the response of GET /cluster/services.
std::string cluster_traffic_text(const Value& totals) {
  std::size_t calls = 0, errors = 0, counted = 0;
  for (const Value& service : totals["services"].as_array()) {
    calls += static_cast<std::size_t>(number(service["calls"]));
    errors += static_cast<std::size_t>(number(service["errors"]));
  }
  const Value& accounts = totals["nodes"];
  for (std::size_t i = 0; i < accounts.size(); ++i)
    if (accounts[i]["outcome"] == Value("ok")) ++counted;
  return fmt::format("on {} of {}: {}, {}", counted, quantity(accounts.size(), "node"),
                     quantity(calls, "call"), quantity(errors, "error"));
}

std::string cache_text(const Value& figures) {
  const double memory = number(figures["hits"]), shared = number(figures["redis"]["hits"]);
  const double total = memory + number(figures["misses"]);
  if (total == 0) return "not used yet";
  std::string text =
      fmt::format("{:.0f}% of {:.0f} lookups answered from memory", 100 * memory / total, total);
  if (shared > 0) text += fmt::format(", {:.0f}% from Redis", 100 * shared / total);
  if (number(figures["evicted"]) > 0) text += fmt::format(", {:.0f} evicted", number(figures["evicted"]));
  const Value& redis = figures["redis"];
  if (redis.is_object())
    text += redis["up"] == Value(true) ? "; Redis connected" : "; memory only, Redis not connected";
  if (redis["trouble"].is_string()) text += ": " + cell_text(redis["trouble"]);
  return text;
}

/// A list that could not be read must not look like an empty one.
std::vector<Problem> shown_problems(const Value& status, WallTime now, std::size_t max_names = all_names) {
  std::vector<Problem> problems = problems_of(status, now, max_names);
  if (const Value& error = status["problems_error"]; !error.is_null()) {
    const FeatureProblem unread = make_problem(ProblemCode::problems_unreadable, {cell_text(error)});
    problems.insert(problems.begin(), Problem{unread.reason, "p2p_admin doctor", unread.id});
  }
  return problems;
}

/// As many problems as leave room for the rest of the page on a terminal.
std::string problems_text(const std::vector<Problem>& problems, const Terminal& terminal) {
  constexpr std::size_t lines_of_rest = 7, lines_of_problem = 2, always_shown = 3;
  std::size_t shown = 0, lines = lines_of_rest;
  std::string text;
  for (const Problem& problem : problems) {
    lines += lines_of_problem + problem.fixes.size();
    if (terminal.info().out_is_terminal && shown >= always_shown && lines > terminal.info().lines) break;
    ++shown;
    text += fmt::format("{} {}\n         {}\n",
                        problem.is_warning() ? terminal.paint_out(Colour::yellow, "warning:")
                                             : terminal.paint_out(Colour::red, "problem:"),
                        problem.what, hint_with_code(problem));
    for (const ProblemFix& fix : problem.fixes)
      text += fmt::format("    fix: {}  # {}\n", fix.command, fix.when);
  }
  if (shown < problems.size())
    text +=
        fmt::format("and {} more; to see all of them: p2p_admin status | less\n", problems.size() - shown);
  return text;
}

/// For --explain: each code once.
std::string remedies_text(const std::vector<Problem>& problems) {
  std::string text;
  std::set<std::string_view> explained;
  for (const Problem& problem : problems) {
    if (!explained.insert(problem.id.code).second) continue;
    const ProblemType* const type = find_problem_type(problem.id.code);
    text += fmt::format("\n{}: {}\n  {}\n", cell_text(problem.id.code),
                        type == nullptr ? "A later release has added this code." : type->meaning,
                        type == nullptr ? "Run this command with that release." : type->remedy);
  }
  return text;
}

/// Fetches the data for the screen. Keeps the previous sample, so that --watch shows current rates.
class StatusFetcher {
 public:
  StatusFetcher(P2PClient& client, const Clock& clock, bool is_for_people)
      : client_(client), clock_(clock), is_for_people_(is_for_people) {}

  Result<Value> fetch() {
    Result<Value> health = client_.health();
    if (!health) return health;
    Result<Value> cluster = client_.get("/cluster/status");
    if (!cluster) return cluster;
    Result<Value> nodes = fetch_list(client_, QueryBuilder("/cluster/nodes"), node_list);
    if (!nodes) return nodes;
    Result<Value> services = fetch_list(client_, QueryBuilder("/services"), service_list);
    if (!services) return services;
    const Value total = (*cluster)["request_stats"]["total_requests"];
    Value status{{"health", *std::move(health)},
                 {"cluster", *std::move(cluster)},
                 {"nodes", (*nodes)["nodes"]},
                 {"services", (*services)["services"]},
                 {"figures", fetch_figures(total)}};
    if (const Value& problems = (*services)["problems"]; problems.size() > 0)
      status.set("folder_problems", problems);
    if (const Value report = may_have_quorum((*nodes)["nodes"])
                                 ? client_.get("/cluster/coordinators").value_or(Value())
                                 : Value();
        !report["quorum"].is_null())
      status.set("quorum", report["quorum"]);
    add_cluster_problems(status);
    add_reasons(status);
    return status;
  }

 private:
  /// Those of all nodes. With --watch they are requested less often: each request is a call on every node.
  void add_cluster_problems(Value& status) {
    constexpr std::chrono::seconds interval{5};
    if (!problems_at_ || clock_.now() - *problems_at_ >= interval) {
      problems_at_ = clock_.now();
      cluster_problems_ = client_.get("/cluster/problems");
      if (is_for_people_ && status["nodes"].size() > 1)
        totals_ = client_.get("/cluster/services").value_or(Value());
    }
    if (!totals_.is_null()) status.set("service_totals", totals_);
    if (cluster_problems_)
      status.set("cluster_problems", *cluster_problems_);
    else if (cluster_problems_.error().code() != Errc::not_found)
      status.set("problems_error", cluster_problems_.error().message());
  }
  /// For a node that is not ready or not joined: the failed checks and the coordinators it tries to join.
  /// Skipped when the token may not read them.
  void add_reasons(Value& status) {
    if (status["health"]["state"] == Value("starting") && status["health"]["node_id"].is_string())
      if (const auto self =
              client_.get("/cluster/nodes/" + percent_encoded(status["health"]["node_id"].as_string())))
        status.set("ready_checks", (*self)["ready_checks"]);
    if (status["cluster"]["network_health"]["coordinator_available"] != Value(false)) return;
    const auto config = client_.get("/config");
    if (!config || !(*config)["keys"].is_array()) return;
    for (const Value& row : (*config)["keys"].as_array())
      if (row["key"] == Value("join.coordinators")) status.set("seeds", row["value"]);
  }
  Value fetch_figures(const Value& total) {
    Value found = Value::object();
    if (total.kind() == Value::Kind::integer) add_rate(found, total.as_double());
    const Result<ClientResponse> text = client_.send({.target = "/metrics"});
    if (!text || text->status != 200) return found;  // this token may not read /metrics
    const MetricsSnapshot metrics = MetricsSnapshot::parse(text->body);
    if (const auto p95 = metrics.quantile("p2p_rpc_request_duration_seconds", 0.95))
      found.set("p95_ms", std::round(*p95 * 1e6) / 1e3);
    return found;
  }
  void add_rate(Value& found, double total) {
    const Instant now = clock_.now();
    if (last_ && total >= last_total_)
      found.set("calls_per_second", std::round(10 * (total - last_total_) / seconds(now - *last_)) / 10);
    last_ = now;
    last_total_ = total;
  }

  P2PClient& client_;
  const Clock& clock_;
  const bool is_for_people_;
  Value totals_;
  std::optional<Instant> last_, problems_at_;
  Result<Value> cluster_problems_;
  double last_total_ = 0;
};

/// Adds the list of problems to the document for -o json.
Value with_problems(Value status, WallTime now) {
  Value problems = Value::array(), warnings = Value::array();
  for (const Problem& problem : shown_problems(status, now)) {
    Value row = to_response(problem.id);
    row.set(problem.is_warning() ? "warning" : "problem", problem.what)
        .set("hint", problem.hint)
        .set("nodes", Array(problem.nodes.begin(), problem.nodes.end()));
    if (!problem.fixes.empty()) row.set("fixes", to_response(problem)["fixes"]);
    (problem.is_warning() ? warnings : problems).push_back(std::move(row));
  }
  std::erase_if(status.make_object(),
                [](const Member& member) { return member.first == "cluster_problems"; });
  status.set("problems", std::move(problems)).set("warnings", std::move(warnings));
  return status;
}

std::string problems_csv(const Value& status) {
  std::string text = csv_line({"LEVEL", "CODE", "NODES", "TEXT", "HINT"});
  for (const auto& [level, list] : {std::pair{"problem", "problems"}, {"warning", "warnings"}})
    for (const Value& row : status[list].as_array())
      text += csv_line({level, row["code"], row["nodes"], row[level], row["hint"]});
  return text;
}

Result<int> show_status(const Invocation& args, CliContext& cli) {
  if (args.has("check") && args.has("watch"))
    return fail(Errc::invalid_params, "--check and --watch cannot be combined; use one of them");
  Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, !args.has("watch"));
  if (!session) return fail(session.error());
  StatusFetcher fetcher((*session)->client(), cli.clock, !is_machine_readable(cli.output));
  const auto draw = [&](const Value& status) {
    return status_page(status, cli.clock.wall(), cli.terminal) +
           (args.has("explain") ? remedies_text(shown_problems(status, cli.clock.wall())) : "");
  };
  // P2P_OUTPUT=csv has always left this page as it is.
  const bool lists_problems = args.text("output") == "csv";
  if (args.has("watch") && lists_problems)
    return fail(Errc::invalid_params, "-o csv and --watch cannot be combined; use one of them");
  if (args.has("watch")) return watch_screen(cli, **session, [&] { return fetcher.fetch(); }, draw);
  const Result<Value> status = fetcher.fetch();
  if (!status) return fail(status.error());
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, with_problems(*status, cli.clock.wall()));
  else if (lists_problems)
    cli.terminal.out(problems_csv(with_problems(*status, cli.clock.wall())));
  else
    cli.terminal.out(draw(*status));
  const bool is_healthy =
      std::ranges::all_of(shown_problems(*status, cli.clock.wall()), &Problem::is_warning);
  return args.has("check") && !is_healthy ? 1 : 0;
}

}  // namespace

std::string status_page(const Value& status, WallTime now, const Terminal& terminal) {
  const Value& health = status["health"];
  const bool is_on_screen = terminal.info().out_is_terminal;
  std::string text =
      problems_text(shown_problems(status, now, is_on_screen ? names_on_screen : all_names), terminal);
  text +=
      fmt::format("node      {} {}: {}, {}, version {}, up {}\n", cell_text(health["node_id"]),
                  own_place(status), cell_text(health["role"]),
                  terminal.paint_out(colour_of_state(cell_text(health["state"])), cell_text(health["state"])),
                  cell_text(health["version"]), uptime_text(health));
  text += fmt::format("nodes     {}: {}\n", status["nodes"].size(),
                      tally(status["nodes"], "", Cell::node_condition));
  if (const Value& quorum = status["quorum"]; !quorum.is_null())
    text += "quorum    " + quorum_text(quorum) + '\n';
  const std::string services = tally(status["services"], "status");
  text +=
      fmt::format("services  {}{}{}\n", status["services"].size(), services.empty() ? "" : ": ", services);
  text += "traffic   " + std::string(status["nodes"].size() > 1 ? "on this node: " : "") +
          traffic_text(status) + '\n';
  if (const Value& totals = status["service_totals"]; totals["services"].is_array())
    text += "          " + cluster_traffic_text(totals) + '\n';
  if (status["cluster"]["cache"].is_object())
    text += "cache     " + cache_text(status["cluster"]["cache"]) + '\n';
  return text;
}

Command status_command() {
  return {.name = "status",
          .purpose = "show the cluster's problems, health, nodes, services and traffic",
          .run = &show_status,
          .options = {{.names = "--check",
                       .purpose = "exit with status 1 if there is a problem; warnings do not count"},
                      {.names = "--explain",
                       .purpose = "add the meaning and remedy of each problem's code to the text"}},
          .option_sets = request_options | watch_options,
          .examples = {"p2p_admin status", "p2p_admin status --watch", "p2p_admin status --check"},
          .description = "With -o csv, it lists only the problems and warnings.",
          .any_node = true,
          .prints_list = true};
}

}  // namespace p2p
