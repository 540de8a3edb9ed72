// The streams of GET /cluster/logs and /cluster/journal with follow=1. Each reads a ClusterLog as fast as its client does.
//
// Threads: its own loop.
#pragma once

#include <optional>

#include "records/logs/cluster_log.hpp"
#include "service_layer/http/followed_stream.hpp"

namespace p2p {

/// Each costs a call on every node.
inline constexpr StreamKind cluster_log_streams{32, "{} log streams are already open, which is the limit"};

/// With `where`, sends the event `selection`, which names the machines that lack a fact. It comes first in a stream.
void send_selection(const Request& request, HttpExchange& exchange, FollowedStream::Format format);

/// Begins the response. None: it has been sent already, with an error when there are too many streams.
[[nodiscard]] std::optional<FollowedStream::Format> begin_log_stream(ApiContext& api, const Request& request,
                                                                     HttpExchange& exchange,
                                                                     const StreamKind& kind);

/// Responds with the stream. The caller, peer and options of `query` are taken from `request`.
void follow_cluster_log(ApiContext& api, const Request& request, HttpExchange& exchange,
                        ClusterLog::Query query);

}  // namespace p2p
