// DeploymentFollowers: the open streams of GET /deployments/{service}?follow=1. Each sends the deployment when it has
// changed, and ends with the rollout.
//
// Threads: the main loop.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "service_layer/api_context.hpp"
#include "service_layer/deployment_view.hpp"
#include "service_layer/followed_stream.hpp"

namespace p2p {

class DeploymentFollowers {
 public:
  static constexpr std::size_t max_streams = 32;

  explicit DeploymentFollowers(ApiContext& api);
  DeploymentFollowers(const DeploymentFollowers&) = delete;
  DeploymentFollowers& operator=(const DeploymentFollowers&) = delete;
  /// All connections must be closed before.
  ~DeploymentFollowers();

  [[nodiscard]] bool full() const noexcept { return followers_.size() >= max_streams; }
  /// `exchange` has begun its response; the stream ends it.
  void follow(HttpExchange& exchange, std::string service, FollowedStream::Format format,
              const Caller& caller);

 private:
  class Follower;
  void remove(const Follower& follower);

  ApiContext& api_;
  std::vector<std::unique_ptr<Follower>> followers_;
};

}  // namespace p2p
