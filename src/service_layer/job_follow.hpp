// JobFollowers: the open streams of GET /jobs/{id}/output?follow=1. Each reads the job's rows from the node that keeps the
// job, with system.read_job, and goes on behind the last row when the connection to that node breaks.
//
// Threads: its own loop.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "service_layer/api_context.hpp"
#include "service_layer/followed_stream.hpp"

namespace p2p {

class JobFollowers {
 public:
  static constexpr std::size_t max_streams = 128;  ///< each costs a call

  struct Query {
    std::string job, keeper;  ///< the job, and the node that keeps it
    Value params;             ///< of system.read_job
    CallerPtr caller;
    std::string peer;
    CallOptions options{};
  };

  explicit JobFollowers(ApiContext& api);
  JobFollowers(const JobFollowers&) = delete;
  JobFollowers& operator=(const JobFollowers&) = delete;
  /// All connections must be closed before.
  ~JobFollowers();

  [[nodiscard]] bool full() const noexcept { return followers_.size() >= max_streams; }
  /// `exchange` has begun its response; the stream ends it.
  void follow(HttpExchange& exchange, Query query, FollowedStream::Format format, const Caller& caller);

 private:
  class Follower;

  void remove(const Follower& follower);
  void schedule_keepalives();

  ApiContext& api_;
  std::vector<std::unique_ptr<Follower>> followers_;
  Executor::TimerId keepalive_timer_ = 0;
};

}  // namespace p2p
