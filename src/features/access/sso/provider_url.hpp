// ProviderUrl: an address of the identity provider, or of a coordinator as a browser sees it.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <string_view>

#include "net/addresses/host_port.hpp"

namespace p2p {

struct ProviderUrl {
  static constexpr std::size_t max_bytes = 2048;

  bool is_https = true;
  HostPort server{};         ///< its host in lower case
  std::string target = "/";  ///< path and query

  /// HTTPS, or HTTP on loopback; without a login or a fragment. Otherwise invalid_params, which does not quote `text`.
  [[nodiscard]] static Result<ProviderUrl> parse(std::string_view text);
  /// "https://host:8001", without a default port.
  [[nodiscard]] std::string origin() const;
};

}  // namespace p2p
