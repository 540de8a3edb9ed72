// GET /traces, /traces/{trace_id}: the last calls, and one call on all nodes that it went through. GET /cluster/traces:
// the last calls of all nodes. Parameters and results are never shown.
#include <algorithm>
#include <cmath>
#include <set>

#include "base/json/json.hpp"
#include "base/time/units.hpp"
#include "records/paging/cluster_page.hpp"
#include "records/records.hpp"
#include "records/traces/trace_rows.hpp"
#include "service_layer/api_context.hpp"

namespace p2p {
namespace {

constexpr std::string_view trace_columns[] = {"trace_id", "span_id",     "parent_id", "method",
                                              "node_id",  "ran_on",      "from",      "caller",
                                              "outcome",  "duration_ms", "started_at"};
constexpr std::string_view trace_searched_columns[] = {"method", "caller", "trace_id"};
constexpr ListShape traces_shape{"traces", "span_id", trace_columns, trace_searched_columns};

constexpr std::size_t max_nodes_of_trace = 64;
constexpr PeerRoute spans_route{.verb = "GET", .pattern = "/peer/traces/{trace_id}", .scope = "read:cluster"};

/// The last calls from outside, of all loops, newest first.
std::vector<TracedCall> last_calls(const NodeContext& node) {
  std::vector<TracedCall> all;
  for (const TraceRing& ring : node.traces) std::ranges::move(ring.all(), std::back_inserter(all));
  if (node.traces.size() > 1) std::ranges::sort(all, std::greater(), &TracedCall::started);
  return all;
}

Value own_spans(const NodeContext& node, std::string_view trace) {
  Value spans = Value::array();
  for (const TracedCall& call : last_calls(node))
    if (trace_text({call.trace[0], call.trace[1]}) == trace)
      spans.push_back(trace_row(call, node.facts.node_id));
  return {{"spans", std::move(spans)}};
}

/// Each span names the nodes before and after it, so only these are asked, and then the nodes that their spans name.
struct TraceSearch {
  Peers& peers;
  std::string trace;
  Responder respond;
  std::set<std::string> visited;
  Array spans{}, unreachable{};

  static void take(const std::shared_ptr<TraceSearch>& search, std::vector<std::string> next,
                   const std::vector<FanOutRow>& responses) {
    for (const FanOutRow& response : responses) {
      search->add(response.result["spans"], next);
      if (!response.ok()) search->unreachable.emplace_back(response.node);
    }
    if (next.empty()) return search->end();
    fan_out(
        search->peers.loop(), std::move(next), Peers::request_rules,
        [search](std::size_t, const std::string& node, NodeDone done) {
          search->peers.request(spans_route, {.node = node, .path = search->trace}, std::move(done));
        },
        std::bind_front(&take, search, std::vector<std::string>()));
  }
  void add(const Value& rows, std::vector<std::string>& next) {
    if (!rows.is_array()) return;
    for (const Value& row : rows.as_array()) {
      if (!row.is_object()) continue;
      spans.push_back(row);
      for (const char* key : {"ran_on", "from"})
        if (row[key].is_string() && visited.size() < max_nodes_of_trace &&
            visited.insert(row[key].as_string()).second)
          next.push_back(row[key].as_string());
    }
  }
  void end() {
    if (spans.empty() && !unreachable.empty())
      return respond(fail(Errc::unavailable, "the node that has recorded this call does not respond"));
    if (spans.empty())
      return respond(
          fail(Errc::not_found,
               "unknown trace " + trace +
                   ": this node keeps only its most recent calls, and a sample of them under load"));
    std::ranges::sort(spans, {}, [](const Value& span) { return span["started_at"].get<std::string>(); });
    Value document{{"trace_id", trace}, {"spans", Value(std::move(spans))}};
    if (!unreachable.empty()) document.set("unreachable", std::move(unreachable));
    respond(std::move(document));
  }
};

Value hex_text(std::uint64_t number) {
  return number == 0 ? Value() : Value(trace_text({0, number}).substr(16));
}

bool is_trace_id(std::string_view text) {
  return text.size() == 32 &&
         std::ranges::all_of(text, [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); });
}

bool wants_errors(const Query& query) { return query.has("errors") && query.get("errors") != "0"; }

void list_traces(NodeContext& node, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const auto refuse = [&](const Error& error) { respond_error(api, request, exchange, error); };
  const Result<ListQuery> list_query = ListQuery::read(*query, traces_shape);
  if (!list_query) return refuse(list_query.error());
  const Result<TraceFilter> filter = TraceFilter::read(query->get("method"), wants_errors(*query),
                                                       query->has("slow") ? query->get("slow") : "0");
  if (!filter) return refuse(filter.error());
  Value rows = Value::array();
  for (const TracedCall& call : last_calls(node))
    if (filter->matches(call)) rows.push_back(trace_row(call, api.settings.self.node_id));
  respond_list(api, request, exchange, list_query->page(std::move(rows)), traces_shape);
}

/// A call that was passed on is recorded by both nodes. The first has the caller's outcome and the whole duration.
void drop_second_halves(Value& response) {
  Array calls = std::as_const(response)["traces"].as_array();
  const auto key = [](const Value& call, const char* from, const char* to) {
    return json::dump(Value(Array{call["trace_id"], call["method"], call[from], call[to]}));
  };
  std::set<std::string> passed_on;
  for (const Value& call : calls)
    if (call["ran_on"] != call["node_id"]) passed_on.insert(key(call, "node_id", "ran_on"));
  std::erase_if(calls, [&](const Value& call) {
    return call["from"].is_string() && passed_on.contains(key(call, "from", "node_id"));
  });
  response.set("traces", std::move(calls));
}

void cluster_traces(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<NodeFilter> nodes = NodeFilter::read(*query, query->all("status"));
  if (!nodes) return respond_error(api, request, exchange, nodes.error());
  const std::string slow(query->has("slow") ? query->get("slow") : "0");
  if (auto valid = TraceFilter::read({}, false, slow); !valid)
    return respond_error(api, request, exchange, valid.error());
  const Result<RowOrder> order =
      query->has("sort") ? read_order(*query, traces_shape) : RowOrder(newest_calls_first);
  if (!order) return respond_error(api, request, exchange, order.error());
  Result<ClusterPage> page = ClusterPage::read(*query, traces_shape, "cluster/traces");
  if (!page) return respond_error(api, request, exchange, page.error());
  page->name = "traces";
  page->method = "read_calls";
  page->order = *order;
  page->amend = &drop_second_halves;
  page->params = Value{{"sort", query->get("sort")},
                       {"text", query->get("q")},
                       {"method", query->get("method")},
                       {"errors", wants_errors(*query)},
                       {"slow", slow}};
  respond_cluster_page(api, request, exchange, *nodes, *std::move(page));
}

void show_trace(NodeContext& node, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (!is_trace_id(request.path_params[0]))
    return respond_error(api, request, exchange,
                         Error(Errc::invalid_request, "trace id: expected 32 hexadecimal digits"));
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const std::string trace(request.path_params[0]), &self = node.facts.node_id;
  const auto search =
      std::make_shared<TraceSearch>(node.peers, trace, responder(api, request, exchange), std::set{self});
  std::vector<std::string> next;
  if (const std::string first(query->get("node")); !first.empty() && search->visited.insert(first).second)
    next.push_back(first);
  TraceSearch::take(search, std::move(next), {FanOutRow::of(self, own_spans(node, trace))});
}

}  // namespace

Result<TraceFilter> TraceFilter::read(std::string_view method, bool errors, std::string_view slow) {
  const auto least = parse_duration(slow);
  if (!least) return fail(Errc::invalid_request, "slow: expected a duration such as 100ms");
  TraceFilter filter{.path = std::string(method), .errors = errors, .slow = *least};
  std::ranges::replace(filter.path, '.', '/');
  return filter;
}

bool TraceFilter::matches(const TracedCall& call) const {
  return (!errors || call.error >= 0) && std::chrono::nanoseconds(call.duration_ns) >= slow &&
         (path.empty() || call.path == path);
}

Value trace_row(const TracedCall& call, std::string_view node) {
  return Value{
      {"trace_id", trace_text({call.trace[0], call.trace[1]})},
      {"span_id", hex_text(call.span)},
      {"parent_id", hex_text(call.parent)},
      {"method", call.path},
      {"node_id", node},
      {"ran_on", call.to_node == unknown_node ? Value() : Value(call.to_node.empty() ? node : call.to_node)},
      {"from", call.from_node.empty() ? Value() : Value(call.from_node)},
      {"caller", call.caller == nullptr ? Value() : Value(*call.caller)},
      {"outcome", call.error < 0 ? "ok" : errc_name(static_cast<Errc>(call.error))},
      {"duration_ms", std::round(static_cast<double>(call.duration_ns) / 1e3) / 1e3},
      {"started_at", rfc3339(call.started)}};
}

void add_trace_routes(NodeContext& node) {
  node.peers.handle(spans_route, [&node](const PeerCall& call, NodeDone reply) {
    reply(own_spans(node, call.path_params[0]));
  });
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/traces", .handler = bound(&list_traces, node),
       .policy = policies::read_cluster,
       .query = {"limit", "cursor", "sort", "fields", "q", "method", "errors", "slow"},
       .doc = {.id = "listTraces", .tag = "Observation",
               .summary = "List the latest calls that reached this node",
               .response = "TraceList"}},
      {.verb = "GET", .pattern = "/cluster/traces", .handler = &cluster_traces,
       .policy = policies::read_cluster,
       .query = {"limit", "cursor", "sort", "fields", "q", "method", "errors", "slow", "node", "role", "tag",
                 "service", "status"},
       .doc = {.id = "listClusterTraces", .tag = "Observation",
               .summary = "List the latest calls on all nodes",
               .response = R"({"type": "object", "required": ["traces", "nodes", "next_cursor"],
                 "properties": {"traces": {"type": "array", "items": {"$ref": "#/components/schemas/Span"}},
                 "nodes": {"$ref": "#/components/schemas/ReadNodes"},
                 "next_cursor": {"type": ["string", "null"]}}})"}},
      {.verb = "GET", .pattern = "/traces/{trace_id}", .handler = bound(&show_trace, node),
       .policy = policies::read_cluster, .query = {"node"},
       .doc = {.id = "getTrace", .tag = "Observation",
               .summary = "Get the trace of one call across all nodes",
               .response = R"({"type": "object", "required": ["trace_id", "spans"], "properties": {
                 "unreachable": {"type": "array", "items": {"type": "string"}, "description": "Nodes whose spans are missing"},
                 "trace_id": {"type": "string"}, "spans": {"type": "array",
                 "items": {"$ref": "#/components/schemas/Span"}}}})",
               .errors = {Errc::not_found, Errc::unavailable}}},
  });
  // clang-format on
}

}  // namespace p2p
