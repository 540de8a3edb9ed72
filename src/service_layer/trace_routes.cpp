// GET /traces, /traces/{trace_id}: the last calls, and one call on all nodes that it went through. GET /cluster/traces:
// the last calls of all nodes. Parameters and results are never shown.
#include <algorithm>
#include <cmath>

#include "base/units.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/cluster_page.hpp"
#include "service_layer/trace_rows.hpp"

namespace p2p {
namespace {

constexpr std::string_view trace_columns[] = {"trace_id", "span_id",     "parent_id", "method",
                                              "node_id",  "ran_on",      "from",      "caller",
                                              "outcome",  "duration_ms", "started_at"};
constexpr std::string_view trace_searched_columns[] = {"method", "caller", "trace_id"};
constexpr ListShape traces_shape{"traces", "span_id", trace_columns, trace_searched_columns};

Value hex_text(std::uint64_t number) {
  return number == 0 ? Value() : Value(trace_text({0, number}).substr(16));
}

bool is_trace_id(std::string_view text) {
  return text.size() == 32 &&
         std::ranges::all_of(text, [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); });
}

bool wants_errors(const Query& query) { return query.has("errors") && query.get("errors") != "0"; }

void list_traces(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const auto refuse = [&](const Error& error) { respond_error(api, request, exchange, error); };
  const Result<ListQuery> list_query = ListQuery::read(*query, traces_shape);
  if (!list_query) return refuse(list_query.error());
  const Result<TraceFilter> filter = TraceFilter::read(query->get("method"), wants_errors(*query),
                                                       query->has("slow") ? query->get("slow") : "0");
  if (!filter) return refuse(filter.error());
  Value rows = Value::array();
  for (const TracedCall& call : api.node.traces())
    if (filter->matches(call)) rows.push_back(trace_row(call, api.settings.self.node_id));
  respond_list(api, request, exchange, list_query->page(std::move(rows)), traces_shape);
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
  page->params = Value{{"sort", query->get("sort")},
                       {"text", query->get("q")},
                       {"method", query->get("method")},
                       {"errors", wants_errors(*query)},
                       {"slow", slow}};
  respond_cluster_page(api, request, exchange, *nodes, *std::move(page));
}

void show_trace(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (!is_trace_id(request.path_params[0]))
    return respond_error(api, request, exchange,
                         Error(Errc::invalid_request, "trace id: expected 32 hexadecimal digits"));
  api.node.find_trace(
      std::string(request.path_params[0]), [&api, &exchange, request_copy = copy_request(request),
                                            id = std::string(request.path_params[0])](Value spans) {
        if (spans.size() > 0)
          return respond_json(api, **request_copy, exchange,
                              Value{{"trace_id", id}, {"spans", std::move(spans)}});
        respond_error(
            api, **request_copy, exchange,
            Error(Errc::not_found, "unknown trace " + id + ": this node keeps only its last calls"));
      });
}

/// This node's spans of a trace, for the node that collects them.
void show_trace_to_peer(ApiContext& api, const Request& request, HttpExchange& exchange) {
  Value spans = Value::array();
  for (const TracedCall& call : api.node.traces())
    if (trace_text({call.trace[0], call.trace[1]}) == request.path_params[0])
      spans.push_back(trace_row(call, api.settings.self.node_id));
  respond_json(api, request, exchange, Value{{"spans", std::move(spans)}});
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

std::vector<Route> trace_routes() {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/traces", .handler = &list_traces, .policy = policies::read_cluster,
       .query = {"limit", "cursor", "sort", "fields", "q", "method", "errors", "slow"},
       .doc = {.id = "listTraces", .tag = "Observation", .summary = "The last calls that came to this node",
               .response = "TraceList"}},
      {.verb = "GET", .pattern = "/cluster/traces", .handler = &cluster_traces,
       .policy = policies::read_cluster,
       .query = {"limit", "cursor", "sort", "fields", "q", "method", "errors", "slow", "node", "role", "tag",
                 "service", "status"},
       .doc = {.id = "listClusterTraces", .tag = "Observation", .summary = "The last calls on all nodes",
               .response = R"({"type": "object", "required": ["traces", "nodes", "next_cursor"],
                 "properties": {"traces": {"type": "array", "items": {"$ref": "#/components/schemas/Span"}},
                 "nodes": {"$ref": "#/components/schemas/ReadNodes"},
                 "next_cursor": {"type": ["string", "null"]}}})"}},
      {.verb = "GET", .pattern = "/traces/{trace_id}", .handler = &show_trace,
       .policy = policies::read_cluster,
       .doc = {.id = "getTrace", .tag = "Observation", .summary = "One call on all its nodes",
               .response = R"({"type": "object", "required": ["trace_id", "spans"], "properties": {
                 "trace_id": {"type": "string"}, "spans": {"type": "array",
                 "items": {"$ref": "#/components/schemas/Span"}}}})",
               .errors = {Errc::not_found}}},
      {.verb = "GET", .pattern = "/peer/traces/{trace_id}", .handler = &show_trace_to_peer,
       .policy = policies::peer},
  };
  // clang-format on
}

}  // namespace p2p
