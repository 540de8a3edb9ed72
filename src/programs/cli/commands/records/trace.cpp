// trace: lists recent calls, or shows one as a tree over all nodes.
#include "cli/commands/records/trace.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/time/calendar_time.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/connection/one_node.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/lists.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

std::optional<WallTime> start_of(const Value& span) {
  return span["started_at"].is_string() ? read_rfc3339(span["started_at"].as_string()) : std::nullopt;
}

class SpanTree {
 public:
  explicit SpanTree(const Value& spans) : spans_(spans), added_(spans.size(), false) {
    if (spans.size() > 0) first_ = start_of(spans[0]);
  }

  Value rows() {
    for (std::size_t at = 0; at < spans_.size(); ++at)
      if (!has_caller(at)) add_row(at, 0);
    for (std::size_t at = 0; at < spans_.size(); ++at) add_row(at, 0);  // left over: spans that form a cycle
    return std::move(rows_);
  }

 private:
  bool has_caller(std::size_t at) const {
    return std::ranges::any_of(spans_.as_array(), [&](const Value& other) {
      return &other != &spans_[at] && !other["span_id"].is_null() &&
             other["span_id"] == spans_[at]["parent_id"];
    });
  }
  void add_row(std::size_t at, std::size_t depth) {
    if (added_[at]) return;
    added_[at] = true;
    Value row = spans_[at];
    row.set("call", std::string(2 * std::min<std::size_t>(depth, 20), ' ') +
                        cell_text(Cell::method, row["method"], {}));
    if (const auto start = start_of(row); start && first_)
      row.set("after_ms", std::chrono::duration_cast<std::chrono::milliseconds>(*start - *first_).count());
    const Value id = row["span_id"];
    rows_.push_back(std::move(row));
    for (std::size_t other = 0; other < spans_.size(); ++other)
      if (!id.is_null() && spans_[other]["parent_id"] == id) add_row(other, depth + 1);
  }

  const Value& spans_;
  std::vector<bool> added_;
  std::optional<WallTime> first_;
  Value rows_ = Value::array();
};

constexpr Column trace_columns[] = {
    {.title = "TRACE", .member = "trace_id"},
    {.title = "METHOD", .member = "method", .cell = Cell::method, .min_width = 16},
    {.title = "ASKED", .member = "node_id", .wide = true},
    {.title = "RAN ON", .member = "ran_on", .min_width = 10, .drop_order = 1},
    {.title = "CALLER", .member = "caller", .wide = true},
    {.title = "OUTCOME", .member = "outcome", .cell = Cell::state},
    {.title = "TOOK", .member = "duration_ms", .cell = Cell::milliseconds},
    {.title = "STARTED", .member = "started_at", .cell = Cell::ago},
};

constexpr Column span_columns[] = {
    {.title = "CALL", .member = "call", .min_width = 20},
    {.title = "NODE", .member = "node_id", .min_width = 10},
    {.title = "RAN ON", .member = "ran_on", .min_width = 10, .drop_order = 1},
    {.title = "CALLER", .member = "caller", .wide = true},
    {.title = "OUTCOME", .member = "outcome", .cell = Cell::state},
    {.title = "AFTER", .member = "after_ms", .cell = Cell::milliseconds},
    {.title = "TOOK", .member = "duration_ms", .cell = Cell::milliseconds},
};

std::string trace_summary(const Value& document) {
  const std::size_t shown = document["traces"].size();
  const Value& total = document["total"];
  if (total.kind() != Value::Kind::integer || total == Value(shown)) return quantity(shown, "call");
  return fmt::format("{} of {} calls", shown, total.as_int());
}

std::string span_summary(const Value& document) {
  std::vector<std::string> nodes;
  for (const Value& span : document["spans"].as_array())
    if (const std::string node = cell_text(span["node_id"]); std::ranges::find(nodes, node) == nodes.end())
      nodes.push_back(node);
  return quantity(document["spans"].size(), "call") + " on " + quantity(nodes.size(), "node");
}

constexpr ListLayout trace_list{"traces", "trace", trace_columns, &trace_summary, nullptr, false};
constexpr ListLayout span_list{"spans", "trace", span_columns, &span_summary, nullptr, false};

Result<QueryBuilder> query_of(const Invocation& args) {
  const auto limit = args.number("limit", 20, 1, 1000);
  if (!limit) return fail(limit.error());
  const auto slow = args.duration("slow", {});
  if (!slow) return fail(slow.error());
  QueryBuilder query(args.has("node") ? "/cluster/traces" : "/traces");
  query.add("limit", std::to_string(*limit));
  if (args.has("slow")) query.add("slow", fmt::format("{}ms", slow->count()));
  if (args.has("errors")) query.add("errors", "1");
  if (args.has("method")) {
    const std::string method = args.text("method");
    const Result<MethodPath> path = MethodPath::parse(method);
    if (!path) return fail(path.error());
    query.add("method", path->text());
  }
  return query;
}

Result<int> show_traces(const Invocation& args, CliContext& cli) {
  if (args.has("ID") && args.has("node"))
    return fail(Errc::invalid_params, "--node: a trace is always shown with all its nodes; omit the option");
  Result<QueryBuilder> query = query_of(args);
  if (!query) return fail(query.error());
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  if (args.has("node")) {
    const Result<std::string> node = one_live_node(args, (*session)->client());
    if (!node) return fail(node.error());
    query->add("node", *node);
  }
  const bool has_id = args.has("ID");
  const Result<Value> document =
      (*session)->client().get(has_id ? "/traces/" + percent_encoded(args.text("ID")) : query->text());
  if (!document) return fail(document.error());
  if (const Value& asked = (*document)["nodes"][0]; args.has("node") && asked["outcome"] != Value("ok"))
    return fail(Errc::node_unreachable,
                fmt::format("{}: cannot get its calls: {}", args.text("node"), cell_text(asked["outcome"])));
  if (cli.output == OutputFormat::json || cli.output == OutputFormat::yaml)
    print_document(cli.terminal, cli.output, *document);
  else
    print_list(cli, has_id ? span_list : trace_list, has_id ? trace_rows(*document) : *document);
  return 0;
}

}  // namespace

Value trace_rows(const Value& trace) {
  Value document = trace;
  document.set("spans", trace["spans"].is_array() ? SpanTree(trace["spans"]).rows() : Value::array());
  return document;
}

Command trace_command() {
  return {.name = "trace",
          .purpose = "list recent calls, or show one trace as a tree",
          .run = &show_traces,
          .arguments = {{.name = "ID", .purpose = "a trace id; shows its calls on all nodes as a tree"}},
          .options = {{"--slow", "DUR", "show only calls that took at least this long"},
                      {.names = "--errors", .purpose = "show only calls that failed"},
                      {.names = "--method",
                       .value = "METHOD",
                       .purpose = "show only calls of this method",
                       .value_kind = ValueKind::method},
                      one_node_option("list the calls that reached this node instead of the connected one"),
                      {"--limit", "N", "show at most N calls, newest first", "20"}},
          .option_sets = request_options,
          .examples = {"p2p_admin trace --slow 100ms",
                       "p2p_admin trace --errors --limit 1 -o name | xargs p2p_admin trace"},
          .any_node = true,
          .label = "trace [ID]",
          .prints_list = true};
}

}  // namespace p2p
