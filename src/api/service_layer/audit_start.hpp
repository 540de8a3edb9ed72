// Records an administrator's request before it changes anything, so that a crash cannot hide it. In a handler:
//
//   if (!is_start_recorded(api, request, exchange, "user.remove", name)) return;
//
// The first time this returns false and writes the record. When that is on disk, the route's handler runs again with a copy
// of the request, and gets true. So a handler must have no effect before this line, and must record the outcome after it
// with an event from make_audit_event.
//
// Threads: the main loop.
#pragma once

#include <string>

#include "service_layer/api_context.hpp"

namespace p2p {

/// Responds with audit_unavailable when the log cannot be written. For callers who are not administrators it returns true
/// at once, without a start record, so that unauthenticated requests cannot fill the disk. A join or login still gets its
/// response only after its outcome is recorded.
[[nodiscard]] bool is_start_recorded(ApiContext& api, const Request& request, HttpExchange& exchange,
                                     std::string action, std::string object);

}  // namespace p2p
