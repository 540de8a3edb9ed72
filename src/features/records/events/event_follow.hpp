// EventFeed: feeds the streams of GET /events. Each stream stores the number of the last event it has
// sent and reads on in LiveEvents, so no queue per client is needed. No event about a node or a service is
// skipped: a client that falls behind by more events than LiveEvents keeps is disconnected, and starts again
// with a `reset` event. Other topics have no ids, and a slow client misses some of them.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "records/events/call_events.hpp"
#include "records/events/event_query.hpp"
#include "records/events/load_samples.hpp"
#include "records/logs/cluster_log.hpp"
#include "service_layer/http/followed_stream.hpp"

namespace p2p {

inline constexpr StreamKind event_streams{256, "{} event streams are already open, which is the limit"};
/// Each costs a call on every node.
inline constexpr StreamKind event_log_streams{
    32, "{} event streams with the topic logs are already open, which is the limit", &event_streams};

[[nodiscard]] inline const StreamKind& stream_kind_of(const EventQuery& query) {
  return query.logs ? event_log_streams : event_streams;
}

class EventFeed {
 public:
  /// Where the topics without ids come from.
  struct Sources {
    std::string node;  ///< the id of this one
    std::function<std::vector<NodeLoad>()> loads;
    std::function<TraceReader()> calls;
  };
  /// All must outlive this object, also what `sources` refer to.
  EventFeed(FollowedStreams& streams, LiveEvents& events, Sources sources);
  EventFeed(const EventFeed&) = delete;
  EventFeed& operator=(const EventFeed&) = delete;
  /// All connections must be closed before.
  ~EventFeed();

  /// Opens the log of the cluster; the function it gets is called when there are lines.
  using OpenLog = std::function<std::unique_ptr<ClusterLog>(std::function<void()> on_rows)>;

  /// `exchange` has begun its response; the stream ends it. `last_id` is the client's Last-Event-ID; empty:
  /// none. `open_log` is needed for the topic `logs`.
  void follow(HttpExchange& exchange, EventQuery query, std::string_view last_id, const Caller& caller,
              const OpenLog& open_log = {});

 private:
  class Follower;

  void send_new_events();
  void update_wanted();

  FollowedStreams& streams_;
  LiveEvents& events_;
  Executor& executor_;
  LoadSamples samples_;
  CallEvents calls_;
  bool is_listening_ = false, send_scheduled_ = false;
  std::shared_ptr<EventFeed*> self_;  // null after destruction: for jobs that run later
};

}  // namespace p2p
