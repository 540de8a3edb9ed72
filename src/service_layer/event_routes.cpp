// GET /events: a stream of what happens to nodes and services.
#include "service_layer/api_context.hpp"
#include "service_layer/cluster_page.hpp"
#include "service_layer/event_follow.hpp"

namespace p2p {
namespace {

void events(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  Result<EventQuery> event_query = EventQuery::read(*query, api.clock.wall());
  if (!event_query) return respond_error(api, request, exchange, event_query.error());
  if (auto allowed = event_query->check_access(*request.caller); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  event_query->filter.resolve(api.node);
  // calls are those of this node
  event_query->calls = event_query->calls && event_query->filter.matches(api.node.self());
  const bool is_full = api.event_followers->full();
  if (is_full || (event_query->logs && api.event_followers->full_with_logs())) {
    ++api.limit_hits.event_streams;
    const std::string which =
        is_full ? std::to_string(FollowedStream::max_streams) + " event streams"
                : std::to_string(EventFollowers::max_log_streams) + " event streams with the topic logs";
    return respond_error(
        api, request, exchange,
        Error(Errc::overloaded, which + " are already open; try again later", Value{{"retry_after", 10}}));
  }
  begin_stream(api, request, exchange, "text/event-stream");
  if (request.http.method == "HEAD") return exchange.end();
  const auto open_log = [&](std::function<void()> on_rows) {
    ClusterLog::Query log{.caller = cluster_reader(request, "read_log"),
                          .peer = request.http.client_name().text(),
                          .filters = Value{{"level", event_query->log_level}},
                          .nodes = event_query->filter,
                          .options = cluster_read_options(request)};
    return std::make_unique<ClusterLog>(api, std::move(log), std::move(on_rows));
  };
  api.event_followers->follow(exchange, *event_query, request.http.header("last-event-id"), *request.caller,
                              open_log);
}

}  // namespace

std::vector<Route> event_routes() { return {{"GET", "/events", &events, EventQuery::parameters}}; }

}  // namespace p2p
