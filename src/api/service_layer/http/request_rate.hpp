// Limits how many requests a user sends from other machines (http.rate_per_user).
#pragma once

#include <cstddef>

#include "service_layer/api_context.hpp"

namespace p2p {

/// Counts a request whose caller is known; rate_limited when the user sends too many. For a batch it is called again,
/// with the number of its requests. Never limits clients of this machine, nor other nodes.
[[nodiscard]] Result<void> check_request_rate(ApiContext& api, const Request& request,
                                              std::size_t batch_size = 0);

}  // namespace p2p
