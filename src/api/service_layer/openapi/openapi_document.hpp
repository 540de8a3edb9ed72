// The document of GET /openapi.json: all routes and methods as OpenAPI 3.1.
//
// Limits: `max_bytes`; methods beyond it are left out, and the document says so. The route of one service has them.
//
// Pure. Threads: any.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/value.hpp>

#include "service_layer/route.hpp"

namespace p2p {

struct OpenApiRequest {
  std::string version;  ///< of the program
  std::uint16_t port = 0;
  bool is_loopback = true;
  std::span<const Route> routes{};  ///< none: a document of methods alone
  std::set<std::string> methods{};  ///< paths: "system/ping"
  /// The document of GET /methods/{service}/{method}; null when the method has gone.
  std::function<Value(std::string_view path)> describe{};
  /// About 5,000 methods. It is built on the event loop, which is blocked for 10 ms for each MB.
  std::size_t max_bytes = 8 * 1024 * 1024;
};

[[nodiscard]] std::string write_openapi(const OpenApiRequest& request);

}  // namespace p2p
