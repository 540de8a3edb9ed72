// LogFollowers: the open streams of GET /logs?follow=1. Each stream stores the number of the last line it has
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
#include <vector>

#include "base/executor.hpp"
#include "base/log_ring.hpp"
#include "model/caller.hpp"
#include "service_layer/followed_stream.hpp"
#include "service_layer/log_query.hpp"

namespace p2p {

class LogFollowers {
 public:
  static constexpr std::size_t max_streams = FollowedStream::max_streams;
  static constexpr std::chrono::milliseconds min_poll_interval{
      20};  ///< at least, between two reads of the log
  static constexpr std::chrono::seconds keepalive_interval = FollowedStream::keepalive_interval;

  using Format = FollowedStream::Format;

  /// All arguments must outlive this object. `node` is the node id in each line.
  LogFollowers(LogRing& ring, Executor& executor, Revocations& revocations, std::string node);
  LogFollowers(const LogFollowers&) = delete;
  LogFollowers& operator=(const LogFollowers&) = delete;
  /// All connections must be closed before.
  ~LogFollowers();

  [[nodiscard]] bool full() const noexcept { return followers_.size() >= max_streams; }
  [[nodiscard]] std::size_t size() const noexcept { return followers_.size(); }
  /// Lines that slow clients missed.
  [[nodiscard]] std::uint64_t missed_lines() const noexcept { return missed_lines_; }

  /// `exchange` has begun its response; the stream ends it.
  void follow(HttpExchange& exchange, LogQuery query, Format format, const Caller& caller);

 private:
  class Follower;

  void remove(const Follower& follower);
  void send_new_lines();
  void wait_for_line_after(std::uint64_t after);
  void send_keepalives();

  LogRing& ring_;
  Executor& executor_;
  Revocations& revocations_;
  std::string node_;
  std::vector<std::unique_ptr<Follower>> followers_;
  std::uint64_t missed_lines_ = 0;
  Executor::TimerId poll_timer_ = 0, keepalive_timer_ = 0;
  std::shared_ptr<LogFollowers*> self_;  // null after destruction: for jobs that run later
};

}  // namespace p2p
