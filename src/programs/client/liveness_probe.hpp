// When a node has been silent for a while, a request on a second connection tells whether it is still there.
#pragma once

#include <functional>

#include "net/http_client/http_fetch.hpp"

namespace p2p {

/// Streams have a keep-alive every 15 s. The sum is above the default timeout, and below the 35 s that the manual promises.
inline constexpr std::chrono::seconds silence_before_probe{17}, time_for_probe{14};

/// A refusal is a sign of life: a node that stops finishes its requests.
[[nodiscard]] inline HttpFetch probe_liveness(Loop& loop, const ServerAddress& server,
                                              std::function<void(bool is_alive)> done) {
  return http_fetch(loop, server, {.target = "/livez", .timeout = time_for_probe},
                    [done = std::move(done)](const Result<HttpFetchResponse>& reply) {
                      done(reply || reply.error().code() != Errc::timeout);
                    });
}

}  // namespace p2p
