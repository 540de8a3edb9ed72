// LogFeed: feeds the streams of GET /logs?follow=1. Each stream stores the number of the last line it has
// sent and reads on in the log's ring buffer, so no line is lost between the past lines and the new ones, and
// no queue per client is needed. A client that falls behind by more than the ring holds is told how many
// lines it missed.
//
// A stream ends when the client disconnects, the node stops, or the token expires.
//
// Threads: its own loop; log lines are written by any thread.
#pragma once

#include <memory>
#include <string>

#include "base/log/log_ring.hpp"
#include "base/threads/executor.hpp"
#include "model/caller.hpp"
#include "records/logs/log_query.hpp"
#include "service_layer/http/followed_stream.hpp"

namespace p2p {

inline constexpr StreamKind log_streams{256, "{} log streams are already open, which is the limit"};

class LogFeed {
 public:
  static constexpr std::chrono::milliseconds min_poll_interval{
      20};  ///< at least, between two reads of the log

  using Format = FollowedStream::Format;

  /// All arguments must outlive this object. `node` is the node id in each line.
  LogFeed(FollowedStreams& streams, LogRing& ring, std::string node);
  LogFeed(const LogFeed&) = delete;
  LogFeed& operator=(const LogFeed&) = delete;
  /// All connections must be closed before.
  ~LogFeed();

  /// `exchange` has begun its response; the stream ends it.
  void follow(HttpExchange& exchange, LogQuery query, Format format, const Caller& caller);

 private:
  class Follower;

  void stop_if_unused();
  void send_new_lines();
  void wait_for_line_after(std::uint64_t after);

  FollowedStreams& streams_;
  LogRing& ring_;
  Executor& executor_;
  std::string node_;
  Executor::TimerId poll_timer_ = 0;
  std::shared_ptr<LogFeed*> self_;  // null after destruction: for jobs that run later
};

}  // namespace p2p
