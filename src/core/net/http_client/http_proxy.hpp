// HttpProxy: a proxy that opens connections with CONNECT, as named by a setting or by HTTPS_PROXY and NO_PROXY.
//
// Threads: any. No I/O.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "net/addresses/host_port.hpp"

namespace p2p {

struct HttpProxy {
  HostPort place;
  std::string credentials{};  ///< "user:password", decoded; empty: none. Never show it

  /// [http://][user:password@]host[:port][/], where the port defaults to 80. Errors do not repeat the text, which may
  /// contain a password.
  [[nodiscard]] static Result<HttpProxy> parse(std::string_view url);
  /// "http://proxy:3128", with "***@" if there are credentials.
  [[nodiscard]] std::string text() const;
  friend bool operator==(const HttpProxy&, const HttpProxy&) = default;
};

/// Which hosts are reached through a proxy.
struct ProxyRules {
  std::optional<HttpProxy> proxy{};
  /// As NO_PROXY: "*", or domains, addresses and networks (10.0.0.0/8) with optional ports, separated by commas or spaces.
  std::string exceptions{};

  /// Nothing if `server` is reached directly.
  [[nodiscard]] std::optional<HttpProxy> proxy_for(const HostPort& server) const;
};

}  // namespace p2p
