// CrossOrigin: CORS. Only web pages whose origin is listed in http.allowed_origins may call this node from a
// browser. There is no wildcard, and the cookie of a session does not count there; a token is needed as for any client.
//
// Threads: any; immutable.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace p2p {

class CrossOrigin {
 public:
  explicit CrossOrigin(const std::vector<std::string>& allowed);

  /// The CORS response headers for this origin; empty when it is not allowed. The view is valid as long as
  /// this object.
  [[nodiscard]] std::string_view headers_for(std::string_view origin) const noexcept;

  /// The headers of the response to a preflight request.
  static constexpr std::string_view preflight_headers =
      "Access-Control-Allow-Methods: GET, HEAD, POST, PUT, DELETE\r\n"
      "Access-Control-Allow-Headers: Authorization, Content-Type, Cache-Control, Idempotency-Key, "
      "Last-Event-ID, MCP-Protocol-Version, Mcp-Method, Mcp-Name, Mcp-Session-Id, "
      "X-P2P-Target, X-P2P-Timeout, traceparent, tracestate\r\n"
      "Access-Control-Allow-Private-Network: true\r\n"
      "Access-Control-Max-Age: 600\r\n";

 private:
  struct Allowed {
    std::string origin, headers;
  };
  std::vector<Allowed> allowed_;
};

}  // namespace p2p
