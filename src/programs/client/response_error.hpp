// Converts the response of a node to a Result: its JSON document, or the error in it (a problem document, RFC
// 9457, or the `error` member of an RPC response).
#pragma once

#include "base/result.hpp"
#include "client/p2p_client.hpp"

namespace p2p {

/// The document in a response from the node at `address`. An Error keeps the node's code and message; all
/// other members (hint, errors, trace_id, node_id, ...) are in its detail. A response that is not from a node
/// gives node_unreachable, because another program uses that port.
[[nodiscard]] Result<Value> parse_response(const ClientResponse& response, const std::string& address);

/// The error in a problem document or in the `error` member of an RPC response.
[[nodiscard]] Error parse_error_document(const Value& problem, int status);

/// Parses JSON with higher limits than for requests, because responses may be large.
[[nodiscard]] Result<Value> parse_response_body(std::string_view text);

}  // namespace p2p
