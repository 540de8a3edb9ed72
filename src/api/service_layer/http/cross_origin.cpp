#include "service_layer/http/cross_origin.hpp"

namespace p2p {

CrossOrigin::CrossOrigin(const std::vector<std::string>& allowed) {
  for (const std::string& origin : allowed)
    allowed_.push_back(
        {origin, "Access-Control-Allow-Origin: " + origin +
                     "\r\nVary: Origin\r\nAccess-Control-Expose-Headers: X-Trace-Id, X-P2P-Node, "
                     "X-P2P-Path, P2P-Outcome, Retry-After, WWW-Authenticate, Mcp-Session-Id\r\n"});
}

std::string_view CrossOrigin::headers_for(std::string_view origin) const noexcept {
  for (const Allowed& allowed : allowed_)
    if (allowed.origin == origin) return allowed.headers;
  return {};
}

}  // namespace p2p
