// Requests by which someone logs in or joins from another machine: after many failures their address has to wait.
#pragma once

#include "service_layer/api_context.hpp"

namespace p2p {

/// rate_limited while the client has to wait. Never on loopback or the Unix socket, whose clients are this machine's.
[[nodiscard]] Result<void> check_login_rate(ApiContext& api, const Request& request);
/// Counts the result of an attempt without a token; null: it succeeded. Every refusal is a failure.
void count_login(ApiContext& api, const Request& request, const Error* error);

}  // namespace p2p
