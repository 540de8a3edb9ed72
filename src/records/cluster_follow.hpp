// The streams of GET /cluster/logs?follow=1. Each reads a ClusterLog as fast as its client does.
//
// Threads: its own loop.
#pragma once

#include "records/cluster_log.hpp"
#include "service_layer/http/followed_stream.hpp"

namespace p2p {

/// Each costs a call on every node.
inline constexpr StreamKind cluster_log_streams{32, "{} log streams are already open, which is the limit"};

/// `exchange` has begun its response; the stream ends it.
void follow_cluster_log(ApiContext& api, HttpExchange& exchange, ClusterLog::Query query,
                        FollowedStream::Format format, const Caller& caller);

}  // namespace p2p
