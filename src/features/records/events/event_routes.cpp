// GET /events: a stream of what happens to nodes and services.
#include "records/events/event_follow.hpp"
#include "records/paging/cluster_follow.hpp"
#include "records/paging/cluster_page.hpp"
#include "records/records.hpp"
#include "service_layer/api_context.hpp"
#include "telemetry/trace_reader.hpp"

namespace p2p {
namespace {

void follow_events(NodeContext& context, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  Result<EventQuery> event_query = EventQuery::read(*query, api.clock.wall());
  if (!event_query) return respond_error(api, request, exchange, event_query.error());
  if (auto allowed = event_query->check_access(*request.caller); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  event_query->filter.resolve(api.node);
  // calls are those of this node
  event_query->calls = event_query->calls && event_query->filter.matches(api.node.self());
  if (const auto admitted = api.streams.admit(stream_kind_of(*event_query)); !admitted)
    return respond_error(api, request, exchange, admitted.error());
  begin_stream(api, request, exchange, "text/event-stream");
  if (request.http.method == "HEAD") return exchange.end();
  send_selection(request, exchange, FollowedStream::Format::event_stream);
  const auto open_log = [&](std::function<void()> on_rows) {
    ClusterLog::Query log{.caller = cluster_reader(request, "read_log"),
                          .peer = request.http.client_name().text(),
                          .filters = Value{{"level", event_query->log_level}},
                          .nodes = event_query->filter,
                          .options = cluster_read_options(request)};
    return std::make_unique<ClusterLog>(api, std::move(log), std::move(on_rows));
  };
  NodeView& node = api.node;
  std::vector<const TraceRing*> rings;
  for (const TraceRing& ring : context.traces) rings.push_back(&ring);
  const EventFeed::Sources sources{api.settings.self.node_id, [&node] { return node.node_loads(); },
                                   [rings] { return TraceReader(rings); }};
  api.streams.feed<EventFeed>(event_streams, node.events(), sources)
      .follow(exchange, *event_query, request.http.header("last-event-id"), *request.caller, open_log);
}

}  // namespace

std::vector<Route> event_routes(NodeContext& context) {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/events", .handler = bound(&follow_events, context),
       .policy = policies::read_cluster,
       .query = {EventQuery::parameters.begin(), EventQuery::parameters.end()},
       .doc = {.id = "followEvents", .tag = "Observation", .summary = "Stream live cluster events",
               .description = "The stream stays open until the token expires or the node stops. A client "
                              "that reconnects sends the last `id` as `Last-Event-ID` and receives either "
                              "all missed events or the event `reset`.",
               .response = R"({"type": "string",
                 "description": "Server-sent events `node`, `service`, `samples`, `log`, `call`, `reset` and `selection`"})",
               .media = "text/event-stream"}},
  };
  // clang-format on
}

}  // namespace p2p
