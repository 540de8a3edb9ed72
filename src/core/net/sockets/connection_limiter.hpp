// ConnectionLimiter: counts open connections, in total and per remote (non-loopback) address, over all
// servers that share a port. Used when a connection opens and closes, never per request.
//
// Threads: any.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string_view>

#include "base/endpoint.hpp"
#include "net/http/http_limits.hpp"

namespace p2p {

class ConnectionLimiter {
 public:
  void add(const Endpoint& client);
  void remove(const Endpoint& client);

  [[nodiscard]] std::size_t connections() const;
  /// The limit that one more connection from `client` would exceed, as text; empty when there is none.
  [[nodiscard]] std::string_view limit_reached(const Endpoint& client, const HttpLimits& limits) const;

 private:
  mutable std::mutex mutex_;  // guards both
  std::size_t connections_ = 0;
  std::map<std::array<std::uint8_t, 16>, std::size_t> by_ip_;  // foreign addresses only
};

}  // namespace p2p
