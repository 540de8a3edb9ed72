// The revisions of the Model Context Protocol. A client of a revision up to 2025-11-25 negotiates it with `initialize`.
// From 2026-07-28 on the protocol is stateless: each request names its revision in `_meta`, and repeats parts of its body
// in headers, which must agree (modelcontextprotocol.io/specification/2026-07-28/basic/transports/streamable-http).
#pragma once

#include <array>
#include <optional>
#include <string_view>

#include <p2p/value.hpp>

#include "net/http_server/http_server.hpp"

namespace p2p::mcp {

inline constexpr std::string_view stateless_revision = "2026-07-28";
/// The newest first. Older revisions have batches, which later ones have removed.
inline constexpr std::array<std::string_view, 2> negotiated_revisions{"2025-11-25", "2025-06-18"};

[[nodiscard]] bool is_negotiated(std::string_view revision);
[[nodiscard]] Value supported_revisions();

/// Whether the client means the request as one of a stateless revision, which may be unknown here.
[[nodiscard]] bool is_stateless(const HttpRequest& http, const Value& params);

/// The JSON-RPC error object with which a stateless request is refused; none if it is valid.
[[nodiscard]] std::optional<Value> stateless_refusal(const HttpRequest& http, std::string_view method,
                                                     const Value& params);

}  // namespace p2p::mcp
