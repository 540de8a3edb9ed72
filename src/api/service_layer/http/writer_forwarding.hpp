// Among three or more coordinators, any of them accepts a change, and passes the request on to the writer. It authenticates the
// client itself, and names it in a header, which the writer accepts only with the certificate of a coordinator.
//
// A request waits a few seconds for a writer to be elected. It is repeated only if the writer has certainly not handled it.
//
// Threads: the main loop.
#pragma once

#include <string_view>

#include "service_layer/api_context.hpp"

namespace p2p {

inline constexpr std::string_view forwarded_client_header = "X-P2P-Forwarded-Client";

/// The handler of a route that `needs_writer`: runs `handler` on the writer, wherever the request has arrived.
[[nodiscard]] RouteHandler on_the_writer(RouteHandler handler);

/// For such a request with the header: checks its sender, and runs it as the client's own.
void run_forwarded(ApiContext& api, const Request& request, HttpExchange& exchange);

}  // namespace p2p
