// Parses "host:port" and resolves it to Endpoints.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.hpp"
#include "base/result.hpp"

namespace p2p {

struct HostPort {
  std::string host;  ///< without the brackets of an IPv6 address
  std::uint16_t port = 0;

  /// "name:8001", "[::1]:8001"
  [[nodiscard]] std::string text() const {
    return (host.contains(':') ? '[' + host + ']' : host) + ':' + std::to_string(port);
  }
  friend bool operator==(const HostPort&, const HostPort&) = default;
};

/// Accepts "127.0.0.1:8001", "[::1]:8001" and "name:8001", also as http://name:8001/; without a port it uses
/// `default_port`. "9400" and ":9400" are a port of this machine. Otherwise invalid_params.
[[nodiscard]] Result<HostPort> split_host_port(std::string_view text, std::uint16_t default_port);

/// The same address without a scheme, and with its host: "127.0.0.1:9400" for "9400". Any other text as it is.
[[nodiscard]] std::string complete_address(std::string_view text);

/// All addresses of `host`, a name or an IP address: 1 to 16, in the resolver's order. A client tries them all
/// (dial_host.hpp). The resolver may block for seconds: call this on a pool thread or at the start. node_not_found when the
/// name is unknown.
[[nodiscard]] Result<std::vector<Endpoint>> resolve_all(const HostPort& host_port);

}  // namespace p2p
