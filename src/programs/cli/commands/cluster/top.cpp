// top: shows nodes and the busiest methods, live on a terminal; in a pipe it prints once.
#include "cli/commands/cluster/top.hpp"

#include <algorithm>
#include <cmath>
#include <functional>
#include <tuple>

#include <fmt/format.h>

#include "base/time/units.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "cli/output/watch.hpp"
#include "client/response_error.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_methods = 15;

constexpr Column top_node_columns[] = {
    {.title = "NODE", .member = "node_id", .min_width = 20},
    {.title = "ROLE", .member = "role", .drop_order = 2},
    {.title = "STATUS", .member = "", .cell = Cell::node_condition},
    {.title = "CPU", .member = "cpu_percent", .cell = Cell::percent},
    {.title = "MEM", .member = "memory_percent", .cell = Cell::percent},
    {.title = "RTT", .member = "rtt_ms", .cell = Cell::milliseconds, .drop_order = 1},
};

constexpr Column top_method_columns[] = {
    {.title = "METHOD", .member = "method", .cell = Cell::method, .min_width = 20},
    {.title = "CALLS/S", .member = "calls_per_second", .cell = Cell::count},
    {.title = "P95", .member = "p95_ms", .cell = Cell::milliseconds},
    {.title = "CALLS", .member = "calls", .cell = Cell::count},
    {.title = "ERRORS", .member = "errors", .cell = Cell::count},
};

std::string top_node_summary(const Value& document) {
  return quantity(document["nodes"].size(), "node") + ": " +
         tally(document["nodes"], "", Cell::node_condition);
}

std::string top_method_summary(const Value& document) {
  const std::string node = cell_text(document["node_id"]);
  const Value& rate = document["calls_per_second"];
  return (rate.is_null() ? "" : cell_text(Cell::count, rate, {}) + " calls/s on " + node + ", ") +
         quantity(document["methods_called"].is_null()
                      ? 0
                      : static_cast<std::size_t>(document["methods_called"].as_int()),
                  "method") +
         " called so far";
}

constexpr ListLayout node_form{"nodes", "top", top_node_columns, &top_node_summary,
                               nullptr, false, &is_unwell};
constexpr ListLayout method_form{"methods", "top", top_method_columns, &top_method_summary, nullptr, false};

double one_digit(double number) { return std::round(number * 10) / 10; }

double rate_of(const Value& row) {
  return row["calls_per_second"].is_null() ? 0 : row["calls_per_second"].as_double();
}

Result<Value> fetch_top(P2PClient& client, TopSampler& sampler) {
  const Result<Value> nodes = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list);
  if (!nodes) return nodes;
  const Result<Value> status = client.get("/cluster/status");
  if (!status) return status;
  const Result<ClientResponse> metrics = client.send({.target = "/metrics"});
  if (!metrics) return fail(metrics.error());
  if (metrics->status != 200) return parse_response(*metrics, client.address());
  return sampler.sample(*nodes, *status, MetricsSnapshot::parse(metrics->body), client.loop().clock().now());
}

Result<int> show_top(const Invocation& args, CliContext& cli) {
  const auto interval = args.duration("interval", std::chrono::seconds(1));
  if (!interval) return fail(interval.error());
  const bool table = cli.output == OutputFormat::table || cli.output == OutputFormat::wide;
  const bool live = table && cli.terminal.info().out_is_terminal;
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, !live);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  TopSampler sampler;
  const auto fetch = [&] { return fetch_top(client, sampler); };
  const auto draw = [&](const Value& document) { return top_page(document, table_style(cli)); };
  if (live) return watch_screen(cli, **session, fetch, draw, *interval);
  if (const Result<Value> first = fetch(); !first) return fail(first.error());
  if (!client.wait(*interval)) return fail(interrupted_error());
  const Result<Value> document = fetch();  // with rates
  if (!document) return fail(document.error());
  if (table)
    cli.terminal.out(draw(*document));
  else
    print_document(cli.terminal, cli.output, *document);
  return 0;
}

}  // namespace

Value TopSampler::methods_of(const MetricsSnapshot& metrics, double passed) {
  constexpr const char* counter = "p2p_rpc_requests_total";
  Array rows;
  for (const MetricsSnapshot::Labels& names : metrics.label_sets(counter, {"service", "method"})) {
    if (names.size() != 2) continue;
    const std::string method = names.at("service") + '/' + names.at("method");
    MetricsSnapshot::Labels successful = names;
    successful["outcome"] = "ok";
    const double calls = metrics.sum(counter, names).value_or(0),
                 ok = metrics.sum(counter, successful).value_or(0);
    const auto p95 = metrics.quantile("p2p_rpc_request_duration_seconds", 0.95, names);
    const double before = std::exchange(calls_[method], calls);
    rows.push_back(
        Value{{"method", method},
              {"calls_per_second", passed > 0 ? Value(one_digit((calls - before) / passed)) : Value()},
              {"p95_ms", p95 ? Value(std::round(*p95 * 1e6) / 1e3) : Value()},
              {"calls", static_cast<std::int64_t>(calls)},
              {"errors", static_cast<std::int64_t>(calls - ok)}});
  }
  std::ranges::sort(rows, std::greater(), [](const Value& row) {
    return std::tuple(rate_of(row), row["calls"].as_int(), row["method"].as_string());
  });
  return Value(std::move(rows));
}

Value TopSampler::sample(const Value& nodes, const Value& status, const MetricsSnapshot& metrics,
                         Instant now) {
  const double passed = last_ == Instant() ? 0 : seconds(now - last_);
  last_ = now;
  const Value all = methods_of(metrics, passed);
  double rate = 0;
  Value busiest = Value::array();
  for (std::size_t i = 0; i < all.size(); ++i) {
    rate += rate_of(all[i]);
    if (i < max_methods) busiest.push_back(all[i]);
  }
  return Value{{"node_id", status["self_node_id"]},
               {"calls_per_second", passed > 0 ? Value(one_digit(rate)) : Value()},
               {"nodes", nodes["nodes"]},
               {"methods", std::move(busiest)},
               {"methods_called", all.size()}};
}

std::string top_page(const Value& document, const TableStyle& style) {
  if (style.room == 0)
    return table_text(node_form, document, style) + '\n' + table_text(method_form, document, style);
  // On a terminal the methods get half of it at most, and the nodes the rest, the busiest first.
  constexpr std::size_t other_lines = 3, least = 3;  // an empty line, heading and summary
  Array methods = document["methods"].as_array(), nodes = document["nodes"].as_array();
  methods.resize(
      std::min(methods.size(), std::max(least, style.room / 2 - std::min(style.room / 2, other_lines))));
  TableStyle of_nodes = style;
  of_nodes.room = std::max(style.room, methods.size() + other_lines + 1) - methods.size() - other_lines;
  if (nodes.size() + other_lines > of_nodes.room)
    std::ranges::sort(nodes, {}, [](const Value& node) {
      const Value& cpu = node["cpu_percent"];
      return std::pair(cpu.is_null() ? 1 : -cpu.as_double(), node["node_id"].as_string());
    });
  Value shown = document;
  shown.set("methods", Value(std::move(methods))).set("nodes", Value(std::move(nodes)));
  return table_text(node_form, shown, of_nodes) + '\n' + table_text(method_form, shown, style);
}

Command top_command() {
  return {.name = "top",
          .purpose = "show a live view of the nodes and the busiest methods",
          .run = &show_top,
          .options = {{"--interval", "DUR", "time between updates", "1s"}},
          .option_sets = request_options,
          .examples = {"p2p_admin top", "p2p_admin top -o json | jq .methods[0]"},
          .description =
              "The method statistics cover only the node that you are connected to. Press q or Ctrl-C to "
              "quit. If the output is a pipe, the view is printed once."};
}

}  // namespace p2p
