#include "cli/commands/access/ui_gate.hpp"

#include <array>
#include <span>

#include <fmt/format.h>

#include "auth/host_check.hpp"
#include "auth/session.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

constexpr std::string_view ui_login_path = "/login", ui_code_parameter = "code=";
constexpr std::chrono::hours ui_cookie_lifetime{48};  // from the last request

Secret make_ui_code(Random& random) {
  std::array<char, 16> bytes{};
  random.fill(std::as_writable_bytes(std::span(bytes)));
  return Secret(hex({bytes.data(), bytes.size()}));
}

/// A node gives these files to anyone. The sandboxed pages of services load them without the cookie.
bool is_open_ui_file(const HttpRequest& request) {
  return request.method == "GET" && request.path.starts_with("/ui/") && request.path != "/ui/";
}

}  // namespace

UiGate::UiGate(Random& random, std::uint16_t port, uid_t own_user, Instant now)
    : printed_code_(make_ui_code(random)),
      browser_code_(make_ui_code(random)),
      cookie_(make_ui_code(random)),
      port_(port),
      own_user_(own_user),
      links_end_(now + link_lifetime) {}

std::string UiGate::link_with(const Secret& code) const {
  return fmt::format("http://127.0.0.1:{}{}?{}{}", port_, ui_login_path, ui_code_parameter, code.reveal());
}

std::string UiGate::cookie_header() const {
  if (state_ != State::logged_in) return end_session(port_, false);
  return begin_session(cookie_.reveal(), port_, ui_cookie_lifetime, false).value_or("");
}

Result<UiAction> UiGate::admit(const HttpRequest& request, std::optional<uid_t> user, Instant now) {
  if (!is_host_allowed(request.header("host"), {}))
    return fail(Errc::wrong_host, "p2p_admin ui: this host name is not accepted; use 127.0.0.1 or localhost");
  const bool is_its_user = state_ == State::logged_in && user == user_;
  const bool has_session =
      is_its_user &&
      equal_in_constant_time(find_session(request.header("cookie"), port_).value_or(""), cookie_.reveal());
  if (request.method == "GET" && request.path == ui_login_path)
    return has_session ? UiAction::log_in : redeem_link(request.query, user, now);
  if (is_its_user && is_open_ui_file(request)) return UiAction::relay_file;
  if (has_session) return admit_to_session(request);
  return fail(Errc::unauthenticated,
              "this browser is not logged in; run `p2p_admin ui` and open the link that it prints");
}

Result<UiAction> UiGate::redeem_link(std::string_view query, std::optional<uid_t> user, Instant now) {
  const std::string_view code =
      query.starts_with(ui_code_parameter) ? query.substr(ui_code_parameter.size()) : "";
  const bool is_of_browser = equal_in_constant_time(code, browser_code_.reveal());
  if (state_ != State::waiting || has_expired(now) ||
      !(is_of_browser || equal_in_constant_time(code, printed_code_.reveal())))
    return fail(
        Errc::unauthenticated,
        "this link has been used, has expired or is incomplete; run `p2p_admin ui` again for a new one");
  if (is_of_browser && user != own_user_)
    return fail(Errc::forbidden,
                "this link works only for the user who runs `p2p_admin ui`; open the link that the command "
                "has printed");
  state_ = State::logged_in;
  user_ = user;
  return UiAction::log_in;
}

Result<UiAction> UiGate::admit_to_session(const HttpRequest& request) {
  const PageHeaders page{request.header("host"), request.header("origin"), request.header("sec-fetch-site"),
                         request.header("x-p2p-csrf")};
  if (auto usable = check_session_use(request.method, page); !usable)
    return fail(usable.error().code(), usable.error().message());
  if (request.path != "/auth/session") return UiAction::relay;
  if (request.method != "DELETE") return UiAction::show_session;
  state_ = State::logged_out;
  return UiAction::log_out;
}

}  // namespace p2p
