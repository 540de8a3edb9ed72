// ClusterFollowers: the open streams of GET /cluster/logs?follow=1. Each reads a ClusterLog as fast as its client does.
//
// Threads: its own loop.
#pragma once

#include <memory>
#include <vector>

#include "service_layer/cluster_log.hpp"
#include "service_layer/followed_stream.hpp"

namespace p2p {

class ClusterFollowers {
 public:
  /// Each costs a call on every node.
  static constexpr std::size_t max_streams = 32;

  explicit ClusterFollowers(ApiContext& api);
  ClusterFollowers(const ClusterFollowers&) = delete;
  ClusterFollowers& operator=(const ClusterFollowers&) = delete;
  /// All connections must be closed before.
  ~ClusterFollowers();

  [[nodiscard]] bool full() const noexcept { return followers_.size() >= max_streams; }
  /// `exchange` has begun its response; the stream ends it.
  void follow(HttpExchange& exchange, ClusterLog::Query query, FollowedStream::Format format,
              const Caller& caller);

 private:
  class Follower;

  void remove(const Follower& follower);
  void schedule_keepalives();

  ApiContext& api_;
  std::vector<std::unique_ptr<Follower>> followers_;
  Executor::TimerId keepalive_timer_ = 0;
};

}  // namespace p2p
