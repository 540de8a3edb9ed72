// The streams of GET /jobs/{id}/output?follow=1. Each reads the job's rows from the node that keeps the
// job, with system.read_job, and resumes after the last row when the connection to that node breaks.
//
// Threads: its own loop.
#pragma once

#include <string>
#include <vector>

#include "service_layer/api_context.hpp"
#include "service_layer/http/followed_stream.hpp"

namespace p2p {

/// Each costs a call.
inline constexpr StreamKind job_streams{128,
                                        "{} clients are already following the output of jobs on this node, "
                                        "which is the limit; try again when one has disconnected"};

struct FollowedJob {
  std::string job;
  std::vector<std::string> keepers;  ///< the node that keeps it, and those that could take it over
  Value params;                      ///< of system.read_job
  CallerPtr caller;
  std::string peer;
  CallOptions options{};
};

/// `exchange` has begun its response; the stream ends it.
void follow_job(ApiContext& api, HttpExchange& exchange, FollowedJob query, FollowedStream::Format format,
                const Caller& caller);

}  // namespace p2p
