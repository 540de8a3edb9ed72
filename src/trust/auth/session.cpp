#include "auth/session.hpp"

#include "base/text/trimmed.hpp"

namespace p2p {
namespace {

/// Browsers drop a longer cookie without a word.
constexpr std::size_t longest_cookie = 4096;

std::string cookie_name(std::uint16_t port) { return "p2p_session_" + std::to_string(port); }

std::string attributes(std::chrono::seconds lifetime, bool secure) {
  return "; Path=/; HttpOnly; SameSite=Strict; Max-Age=" + std::to_string(lifetime.count()) +
         (secure ? "; Secure\r\n" : "\r\n");
}

/// Whether `origin` is "http://" or "https://" and `host`.
bool is_page_of(std::string_view origin, std::string_view host) {
  for (const std::string_view scheme : {"http://", "https://"})
    if (origin.starts_with(scheme)) return origin.substr(scheme.size()) == host;
  return false;
}

}  // namespace

Result<std::string_view> find_session(std::string_view cookies, std::uint16_t port) {
  const std::string name = cookie_name(port);
  std::string_view found;
  bool is_found = false;
  while (!cookies.empty()) {
    const std::string_view cookie = trimmed(cookies.substr(0, cookies.find(';')));
    cookies.remove_prefix(std::min(cookies.size(), cookies.find(';')));
    if (!cookies.empty()) cookies.remove_prefix(1);
    if (cookie.size() <= name.size() || cookie[name.size()] != '=' || !cookie.starts_with(name)) continue;
    if (is_found) return fail(Errc::unauthenticated, "cookie " + name + ": sent more than once");
    is_found = true;
    found = cookie.substr(name.size() + 1);
  }
  return found;
}

Result<void> check_own_page(const PageHeaders& headers) {
  // Browsers send Sec-Fetch-Site over TLS and to loopback. `none`: typed by the user, or a bookmark. It is the better
  // witness: behind a proxy Host may differ from the address that the page has in the browser.
  const bool is_own = headers.fetch_site.empty()
                          ? headers.origin.empty() || is_page_of(headers.origin, headers.host)
                          : headers.fetch_site == "same-origin" || headers.fetch_site == "none";
  if (is_own) return {};
  return fail(Errc::forbidden, "the request was refused, because it comes from a web page on another site",
              Value{{"reason", "cross_site"},
                    {"hint",
                     "requests from a page on another site need an access token: send it as Authorization: "
                     "Bearer TOKEN"}});
}

Result<void> check_session_use(std::string_view method, const PageHeaders& headers) {
  if (auto own = check_own_page(headers); !own) return own;
  if (method == "GET" || method == "HEAD" || headers.csrf == "1") return {};
  return fail(Errc::forbidden, "a request with the session's cookie needs the header X-P2P-CSRF: 1",
              Value{{"reason", "csrf"}});
}

Result<std::string> begin_session(std::string_view token, std::uint16_t port, std::chrono::seconds lifetime,
                                  bool secure) {
  const std::string cookie = cookie_name(port) + "=" + std::string(token);
  if (cookie.size() > longest_cookie)
    return fail(Errc::too_large, "the token is too long for a cookie; use one with fewer scopes");
  return "Set-Cookie: " + cookie + attributes(lifetime, secure);
}

std::string end_session(std::uint16_t port, bool secure) {
  return "Set-Cookie: " + cookie_name(port) + "=" + attributes(std::chrono::seconds(0), secure);
}

}  // namespace p2p
