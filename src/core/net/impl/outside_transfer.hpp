// One request of OutsideHttp. It blocks the calling thread.
#pragma once

#include <atomic>

#include "net/http_client/outside_http.hpp"

namespace p2p {

/// libcurl's easy handle, which owns its open connections.
using CurlHandle = std::shared_ptr<void>;

/// Needs load_libcurl. Sets `handle` if it is null. Notices `is_cancelled` within a second.
[[nodiscard]] Result<OutsideResponse> transfer_with_libcurl(const OutsideRequest& request, CurlHandle& handle,
                                                            const std::atomic<bool>& is_cancelled);

}  // namespace p2p
