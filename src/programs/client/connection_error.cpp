#include "client/connection_error.hpp"

#include <string_view>

namespace p2p {
namespace {

/// "this machine's clock says 2026-11-22 05:52 UTC"
std::string clock_text(WallTime now) {
  const std::string time = rfc3339(now);
  return "this machine's clock says " + time.substr(0, 10) + ' ' + time.substr(11, 5) + " UTC";
}

/// What OpenSSL says about a server that responds in plain text.
bool is_plain_text_error(std::string_view cause) {
  return cause == "TLS: wrong version number" || cause == "TLS: packet length too long" ||
         cause == "TLS: record layer failure";
}

}  // namespace

Error connection_error(const std::string& address, const std::string& cause, const std::string& hint,
                       WallTime now) {
  constexpr std::string_view rejected = "TLS: certificate rejected: ";
  const auto error = [&](Errc code, const char* what, const std::string& remedy) {
    Error made(code, address + what);
    made.with("cause", cause);
    if (!remedy.empty()) made.with("hint", remedy);
    return made;
  };
  if (cause.starts_with("TLS: certificate rejected: certificate is not yet valid"))
    return error(Errc::node_unreachable,
                 ": its certificate is not valid yet, so this machine's clock is behind",
                 clock_text(now) + "; correct the clock");
  if (cause.starts_with("TLS: certificate rejected: certificate has expired"))
    return error(Errc::node_unreachable, ": its certificate has expired, or this machine's clock is ahead",
                 clock_text(now) +
                     "; if the clock is correct, the node's log shows why the certificate was not renewed");
  if (cause.starts_with(rejected))
    return error(Errc::unauthenticated, " belongs to another cluster",
                 "check the address; to log in there: p2p_admin login " + address +
                     " --claim TOKEN; if the cluster's CA was replaced, you need a new login or API key; for "
                     "single sign-on, an administrator can print the new command with 'p2p_admin sso show'");
  if (is_plain_text_error(cause))
    return error(Errc::node_unreachable, " does not use TLS, so it is not a node in network mode",
                 "check the address and the port");
  if (cause == "network is unreachable" && address.starts_with("127."))
    return Error(Errc::node_unreachable, address + " does not respond")
        .with("cause", "the loopback interface of this machine is down")
        .with("hint", "ip link set lo up");
  return error(Errc::node_unreachable, " does not respond", hint);
}

}  // namespace p2p
