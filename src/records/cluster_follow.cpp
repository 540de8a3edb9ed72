#include "records/cluster_follow.hpp"

#include "service_layer/api_context.hpp"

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
    constexpr std::string_view events[] = {"log", "dropped", "node"};  // by Row::Kind
    add_object(events[static_cast<std::size_t>(row->kind)], row->json, {}, text);
    return Next::piece;
  }

  ClusterLog log_;
};

}  // namespace

void follow_cluster_log(ApiContext& api, HttpExchange& exchange, ClusterLog::Query query,
                        FollowedStream::Format format, const Caller& caller) {
  api.streams.add(std::make_unique<ClusterLogStream>(api, exchange, std::move(query), format), caller);
}

}  // namespace p2p
