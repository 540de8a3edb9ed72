// UiGate: decides which requests to the port of `p2p_admin ui` may use the user's credential. No I/O.
//
// A browser logs in once, with the code in a link, and gets a cookie. The gate guards against:
//   - Other users who read the link in the browser's command line: that link works only for the command's own user.
//     The printed link works for any user, since the other end may be sshd. The first login spends both.
//   - Other servers on this machine, which get the cookie because cookies ignore ports: it counts only on connections of
//     the user who has logged in.
//   - Other web sites: the checks of Host, Origin and Sec-Fetch-Site that a node makes.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include <sys/types.h>

#include "base/secrets/random.hpp"
#include "base/secrets/secret.hpp"
#include "base/time/clock.hpp"
#include "net/http_server/http_server.hpp"

namespace p2p {

enum class UiAction : std::uint8_t {
  log_in,        ///< set the cookie and go to the dashboard
  log_out,       ///< end the command
  show_session,  ///< the page logs in, and gets the session of the command
  relay,         ///< to the node, with the user's token
  relay_file     ///< without the token
};

class UiGate {
 public:
  static constexpr std::chrono::minutes link_lifetime{10};
  enum class State : std::uint8_t { waiting, logged_in, logged_out };

  UiGate(Random& random, std::uint16_t port, uid_t own_user, Instant now);

  [[nodiscard]] std::string printed_link() const { return link_with(printed_code_); }
  [[nodiscard]] std::string browser_link() const { return link_with(browser_code_); }
  /// The header line that sets the cookie, or extends its life.
  [[nodiscard]] std::string cookie_header() const;

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] bool has_expired(Instant now) const { return state_ == State::waiting && now >= links_end_; }

  /// `user`: the owner of the connection's other end; none when the kernel does not know one.
  [[nodiscard]] Result<UiAction> admit(const HttpRequest& request, std::optional<uid_t> user, Instant now);

 private:
  [[nodiscard]] std::string link_with(const Secret& code) const;
  [[nodiscard]] Result<UiAction> redeem_link(std::string_view query, std::optional<uid_t> user, Instant now);
  [[nodiscard]] Result<UiAction> admit_to_session(const HttpRequest& request);

  const Secret printed_code_, browser_code_, cookie_;
  const std::uint16_t port_;
  const uid_t own_user_;
  const Instant links_end_;
  State state_ = State::waiting;
  std::optional<uid_t> user_;  // who has logged in
};

}  // namespace p2p
