// The two ways in which OutsideHttp makes a request. Both block the calling thread.
#pragma once

#include <atomic>

#include "net/http_client/outside_http.hpp"

namespace p2p {

/// How long the rest of a response may take after its status.
inline constexpr std::chrono::seconds outside_body_time{3};

/// libcurl's easy handle, which owns its open connections.
using CurlHandle = std::shared_ptr<void>;

/// Needs load_libcurl. Sets `handle` if it is null. Notices `is_cancelled` within a second.
[[nodiscard]] Result<OutsideResponse> transfer_with_libcurl(const OutsideRequest& request, CurlHandle& handle,
                                                            const std::atomic<bool>& is_cancelled);

/// With the nodes' own client: HTTP/1.1 on a new connection, and Retry-After only in seconds.
[[nodiscard]] Result<OutsideResponse> transfer_without_libcurl(const OutsideRequest& request);

[[nodiscard]] inline std::optional<HttpProxy> proxy_of(const OutsideRequest& request) {
  return request.is_https ? request.proxies.proxy_for(request.server) : std::nullopt;
}

/// False if not all of `piece` has room.
[[nodiscard]] inline bool add_to_body(OutsideResponse& response, std::string_view piece,
                                      std::size_t max_body) {
  const std::size_t room = max_body - response.body.size();
  response.body += piece.substr(0, room);
  return piece.size() <= room;
}

[[nodiscard]] inline Error no_response_to(const OutsideRequest& request) {
  return {Errc::timeout, "no response within " + std::to_string(request.timeout.count()) + " ms"};
}

}  // namespace p2p
