#include "records/paging/cluster_follow.hpp"

#include "base/json/json.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/lists/read_nodes.hpp"

namespace p2p {
namespace {

class ClusterLogStream final : public FollowedStream {
 public:
  ClusterLogStream(ApiContext& api, HttpExchange& exchange, ClusterLog::Query query, Format format)
      : FollowedStream(api.streams, cluster_log_streams, exchange, format),
        log_(api, std::move(query), [this] { send_pending(); }) {}

 private:
  Next next(std::string& text) override {
    const std::optional<ClusterLog::Row> row = log_.next();
    if (!row) return Next::nothing;
    constexpr std::string_view events[] = {"log", "dropped", "node", "notice"};  // by Row::Kind
    add_object(events[static_cast<std::size_t>(row->kind)], row->json, {}, text);
    return Next::piece;
  }

  ClusterLog log_;
};

}  // namespace

void send_selection(const Request& request, HttpExchange& exchange, FollowedStream::Format format) {
  if (request.fact_match == nullptr) return;
  Value selection = Value::object();
  request.fact_match->report_in(selection);
  const std::string line = json::dump(selection) + '\n';
  exchange.send(format == FollowedStream::Format::ndjson ? line : "event: selection\ndata: " + line + '\n');
}

std::optional<FollowedStream::Format> begin_log_stream(ApiContext& api, const Request& request,
                                                       HttpExchange& exchange, const StreamKind& kind) {
  if (const auto admitted = api.streams.admit(kind); !admitted) {
    respond_error(api, request, exchange, admitted.error());
    return std::nullopt;
  }
  const bool events = request.headers.accept.find("text/event-stream") != std::string_view::npos;
  begin_stream(api, request, exchange, events ? "text/event-stream" : "application/x-ndjson");
  if (request.http.method == "HEAD") {
    exchange.end();
    return std::nullopt;
  }
  const auto format = events ? FollowedStream::Format::event_stream : FollowedStream::Format::ndjson;
  send_selection(request, exchange, format);
  return format;
}

void follow_cluster_log(ApiContext& api, const Request& request, HttpExchange& exchange,
                        ClusterLog::Query query) {
  const auto format = begin_log_stream(api, request, exchange, cluster_log_streams);
  if (!format) return;
  query.caller = cluster_reader(request, query.method);
  query.peer = request.http.client_name().text();
  query.options = cluster_read_options(request);
  api.streams.add(std::make_unique<ClusterLogStream>(api, exchange, std::move(query), *format),
                  *request.caller);
}

}  // namespace p2p
