// RedisAddress: the address and credentials of a Redis server, parsed from REDIS_URL as redis-cli and redis-py read it:
//
//   redis://[[user:]password@][host][:port][/db][?db=1]     rediss://... with TLS
//   unix://[[user:]password@]/path[?db=1]
//
// Special characters in user and password may be written as %-escapes; only a '%' before two hexadecimal digits must
// be. Of the options after '?' it takes db, username, password and ssl_ca_certs; the others are those of a certain
// library, and `ignored` names them.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "cache/cache_settings.hpp"

namespace p2p {

struct RedisAddress {
  bool tls = false;
  std::string host = "localhost";
  std::uint16_t port = 6379;
  std::string socket{};  ///< path of a Unix socket, instead of host and port
  std::string user{}, password{};
  unsigned database = 0;
  std::vector<std::string> ignored{};  ///< names of options without effect
  std::string ca_file{};               ///< for TLS; also set by CacheSettings::redis_ca
  std::chrono::milliseconds timeout = CacheSettings{}.redis_timeout;  ///< not part of the URL

  /// invalid_params on a mistake. The error does not contain the URL, which may hold a password.
  [[nodiscard]] static Result<RedisAddress> parse(std::string_view url);
  /// The URL without user and password.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] bool has_credentials() const noexcept { return !user.empty() || !password.empty(); }
};

/// `url` with *** instead of passwords, also if it is invalid.
[[nodiscard]] std::string without_redis_password(std::string_view url);

}  // namespace p2p
