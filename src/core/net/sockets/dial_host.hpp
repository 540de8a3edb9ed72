// dial_host: reaches a server by its name, directly or through an HTTP proxy. All addresses of a name are tried:
// the next one as soon as an attempt has failed or has taken 250 ms, and the first connection wins (RFC 8305).
//
//   connect_to(loop, dial_host({"hub.example.com", 443}, proxy), timeout, done);
//
// Its errors have the detail `step`, which names what has failed: "dns", "connect" or "proxy".
//
// Threads: that of the loop which connects. A loop without a pool is blocked while a name is resolved.
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "net/http_client/http_proxy.hpp"
#include "net/sockets/connect.hpp"

namespace p2p {

/// For each address, and for the response of the proxy.
inline constexpr std::chrono::seconds dial_step_timeout{5};

/// Without TLS; if the caller adds it, the server's name is sent.
[[nodiscard]] ServerAddress dial_host(const HostPort& server, const std::optional<HttpProxy>& proxy = {});

/// The same for a name that is already resolved. `addresses` must not be empty. The result's `endpoint` is a loopback
/// address only if all are.
[[nodiscard]] ServerAddress dial_any(std::vector<Endpoint> addresses);

/// The header line for CONNECT; empty without credentials.
[[nodiscard]] std::string proxy_authorization(const HttpProxy& proxy);
/// Explains the status with which a proxy has refused CONNECT. `port`: the server's, if it may be shown.
[[nodiscard]] std::string proxy_refusal(int status, const HttpProxy& proxy,
                                        std::optional<std::uint16_t> port = {});

}  // namespace p2p
