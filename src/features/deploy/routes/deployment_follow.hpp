// The streams of GET /deployments/{service}?follow=1. Each sends the deployment when it has
// changed, and ends with the rollout.
//
// Threads: the main loop.
#pragma once

#include <string>

#include "deploy/routes/deployment_reader.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/http/followed_stream.hpp"

namespace p2p {

inline constexpr StreamKind deployment_streams{32,
                                               "{} clients are already watching deployments on this node, "
                                               "which is the limit; try again when one has disconnected"};

/// `exchange` has begun its response; the stream ends it.
void follow_deployment(DeploymentReader& reader, ApiContext& api, HttpExchange& exchange, std::string service,
                       FollowedStream::Format format, const Caller& caller);

}  // namespace p2p
