// HttpLimits: what the HTTP server accepts from clients, with the effect of raising each limit.
#pragma once

#include <chrono>
#include <cstddef>

namespace p2p {

struct HttpLimits {
  std::size_t request_line = 8 * 1024;  ///< bytes; longer: 414
  std::size_t header_line = 8 * 1024;   ///< bytes; longer: 431, also for the next two
  std::size_t headers = 16 * 1024;
  std::size_t header_count = 100;
  std::size_t body = 1024 * 1024;               ///< bytes of memory per request
  std::size_t body_ceiling = 16 * 1024 * 1024;  ///< the most that a method may set for its own requests
  std::chrono::seconds header_timeout{10};      ///< from a request's first byte to the end of its headers
  /// Without receiving a byte of the body, or sending one of a response.
  std::chrono::seconds body_timeout{10};
  std::size_t body_rate = 1024;             ///< least bytes per second, from the 5th second of a body on
  std::chrono::seconds idle_timeout{60};    ///< of a connection without a running request
  std::chrono::seconds stream_timeout{60};  ///< of a streamed response that the client does not read
  std::size_t connections = 10'000;         ///< further ones get 503 and are closed
  std::size_t connections_per_ip = 256;     ///< for each remote (non-loopback) address
  std::size_t pipelined = 64;               ///< running requests per connection; reading pauses at the limit
  /// Bytes buffered for all connections: incomplete request bodies and unsent responses. Above it the
  /// connection with the most is closed.
  std::size_t total_buffered = std::size_t{256} << 20;
  /// Bytes of unsent responses per connection; reading pauses at the limit.
  std::size_t unsent_output = 1024 * 1024;
};

}  // namespace p2p
