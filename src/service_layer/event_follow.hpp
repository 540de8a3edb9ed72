// EventFollowers: the open streams of GET /events. Each stream stores the number of the last event it has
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

#include "service_layer/call_events.hpp"
#include "service_layer/cluster_log.hpp"
#include "service_layer/event_query.hpp"
#include "service_layer/followed_stream.hpp"
#include "service_layer/load_samples.hpp"

namespace p2p {

class EventFollowers {
 public:
  /// Where the topics without ids come from.
  struct Sources {
    std::string node;  ///< the id of this one
    std::function<std::vector<NodeLoad>()> loads;
    std::function<TraceReader()> calls;
  };
  /// All must outlive this object, also what `sources` refer to.
  EventFollowers(LiveEvents& events, Executor& executor, Revocations& revocations, Sources sources);
  EventFollowers(const EventFollowers&) = delete;
  EventFollowers& operator=(const EventFollowers&) = delete;
  /// All connections must be closed before.
  ~EventFollowers();

  /// Streams with the topic `logs`: each costs a call on every node.
  static constexpr std::size_t max_log_streams = 32;
  /// Opens the log of the cluster; the function it gets is called when there are lines.
  using OpenLog = std::function<std::unique_ptr<ClusterLog>(std::function<void()> on_rows)>;

  [[nodiscard]] bool full() const noexcept { return followers_.size() >= FollowedStream::max_streams; }
  [[nodiscard]] bool full_with_logs() const noexcept;
  [[nodiscard]] std::size_t size() const noexcept { return followers_.size(); }

  /// `exchange` has begun its response; the stream ends it. `last_id` is the client's Last-Event-ID; empty:
  /// none. `open_log` is needed for the topic `logs`.
  void follow(HttpExchange& exchange, EventQuery query, std::string_view last_id, const Caller& caller,
              const OpenLog& open_log = {});

 private:
  class Follower;

  void remove(const Follower& follower);
  void send_new_events();
  void send_keepalives();
  void update_wanted();

  LiveEvents& events_;
  Executor& executor_;
  Revocations& revocations_;
  LoadSamples samples_;
  CallEvents calls_;
  std::vector<std::unique_ptr<Follower>> followers_;
  Executor::TimerId keepalive_timer_ = 0;
  bool send_scheduled_ = false;
  std::shared_ptr<EventFollowers*> self_;  // null after destruction: for jobs that run later
};

}  // namespace p2p
