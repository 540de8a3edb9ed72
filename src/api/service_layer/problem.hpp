// Errors as JSON: a problem document (RFC 9457) outside RPC and for requests that are refused before their
// body is read; in an RPC envelope an error object whose `data` is the same document.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"
#include "model/call.hpp"

namespace p2p {

/// {"type", "title", "status", "detail", "instance", "code", "rpc_code", "trace_id", ...} and the other
/// members of the error's detail (`hint`, `errors`, `retry_after`, ...).
[[nodiscard]] Value problem(const Error& error, std::string_view instance, const TraceId& trace);

/// {"code": -32602, "message": "...", "data": problem}; the message is never empty.
[[nodiscard]] Value error_object(const Error& error, std::string_view instance, const TraceId& trace);

/// Appends the headers that belong to the error: Retry-After, WWW-Authenticate, Allow.
void append_error_headers(const Error& error, std::string& headers);

}  // namespace p2p
