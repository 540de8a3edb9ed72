// Checks that a request names this node as its host. With DNS rebinding a web page can make a browser resolve
// the page's own name to 127.0.0.1 and send requests to this node; `Host` then holds that name. A node on
// loopback therefore accepts only its own names, on every route, and responds 421 wrong_host otherwise. The port
// tells nothing about that: behind `ssh -L` or a container's port mapping it is another one.
#pragma once

#include <cstdint>
#include <string_view>

namespace p2p {

/// `host` is 127.0.0.1, localhost (any case), [::1] or `listen_address`, with any port or none. An empty `host` is
/// not allowed. `listen_address` is an IP address without brackets.
[[nodiscard]] bool is_host_allowed(std::string_view host, std::string_view listen_address) noexcept;

/// The same, and it names `port`; without a port it means 80.
[[nodiscard]] bool is_own_host(std::string_view host, std::string_view listen_address,
                               std::uint16_t port) noexcept;

/// Whether `origin` is a page of this node: http or https and an allowed host.
[[nodiscard]] bool is_own_origin(std::string_view origin, std::string_view listen_address,
                                 std::uint16_t port) noexcept;

}  // namespace p2p
