// Sessions of browsers: a cookie that scripts cannot read (open_sessions.hpp). A browser adds the cookie to every
// request for this node, whichever page makes it; so a request with it counts only when it comes from a page of the
// node itself, and one that changes something also needs a header that other sites cannot send.
//
// Cookies know no ports: the name of this one has the node's, so that nodes on one machine do not log each other out.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

/// Headers of a request by which a browser tells where it comes from. Scripts cannot set them, except `csrf`.
struct PageHeaders {
  std::string_view host{}, origin{}, fetch_site{};  ///< Host, Origin, Sec-Fetch-Site; empty: not sent
  std::string_view csrf{};                          ///< X-P2P-CSRF
};

/// The value of this node's cookie, from the header `Cookie`; empty without one. unauthenticated when there are two:
/// then another site or node has set one of them.
[[nodiscard]] Result<std::string_view> find_session(std::string_view cookies, std::uint16_t port);

/// forbidden (reason `cross_site`) when the browser says that a page of another origin makes the request.
[[nodiscard]] Result<void> check_own_page(const PageHeaders& headers);

/// Whether the request `method` may use the cookie: the same, and forbidden (reason `csrf`) when it may change
/// something and lacks the header.
[[nodiscard]] Result<void> check_session_use(std::string_view method, const PageHeaders& headers);

/// The headers that begin and end a session, with \r\n. `secure`: the connection has TLS.
[[nodiscard]] Result<std::string> begin_session(std::string_view token, std::uint16_t port,
                                                std::chrono::seconds lifetime, bool secure);
[[nodiscard]] std::string end_session(std::uint16_t port, bool secure);

}  // namespace p2p
