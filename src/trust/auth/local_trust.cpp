#include "auth/local_trust.hpp"

#include <algorithm>

#include "auth/host_check.hpp"
#include "base/forwarding_header.hpp"
#include "base/text/lower_case.hpp"

namespace p2p {
namespace {

bool equals_header_name(std::string_view name, std::string_view wanted) noexcept {
  return std::ranges::equal(name, wanted, [](char a, char b) { return lower_case(a) == b; });
}

bool is_json(std::string_view content_type) noexcept {
  std::string_view media = content_type.substr(0, content_type.find(';'));
  while (!media.empty() && (media.back() == ' ' || media.back() == '\t')) media.remove_suffix(1);
  return equals_header_name(media, "application/json");
}

std::string sender_problem(const LocalTrustFacts& facts) {
  if (!facts.enabled) return "auth.local_trust is off; send Authorization: Bearer with a token";
  if (facts.relayed) return "request comes through a hub";
  if (!facts.unix_socket) {
    if (!facts.listeners_loopback)
      return "this node listens on a network address, so only its Unix socket gives access without a token";
    if (!facts.client_loopback || !facts.server_loopback)
      return "request does not come over a loopback address";
  }
  if (!facts.socket_owner) return "the node cannot tell which Unix user sent the request";
  if (*facts.socket_owner != facts.own_uid && *facts.socket_owner != 0) {
    return "request comes from another user (uid " + std::to_string(*facts.socket_owner) +
           ", the node runs as " + std::to_string(facts.own_uid) + ")";
  }
  return {};
}

std::string header_problem(const LocalTrustFacts& facts) {
  if (!facts.repeated_header.empty())
    return "header " + std::string(facts.repeated_header) + " is sent twice";
  if (!facts.unix_socket && !is_own_host(facts.host, facts.listen_address, facts.port)) {
    return is_host_allowed(facts.host, facts.listen_address)
               ? "the Host header names another port than this node's, as it does behind a port forward or a "
                 "proxy"
               : "the Host header is not this node's address and port";
  }
  if (!facts.origin.empty() && !is_own_origin(facts.origin, facts.listen_address, facts.port)) {
    return "request comes from a web page on another site (Origin header)";
  }
  if (!facts.fetch_site.empty() && facts.fetch_site != "none" && facts.fetch_site != "same-origin") {
    return "request comes from a web page on another site (Sec-Fetch-Site header)";
  }
  if (!facts.forwarding_header.empty())
    return "request comes through a proxy (" + std::string(facts.forwarding_header) + ")";
  if (!is_json(facts.content_type)) return "Content-Type is not application/json";
  return {};
}

}  // namespace

void LocalTrustFacts::add_header(std::string_view name, std::string_view value) {
  const auto take = [&](std::string_view wanted, std::string_view& into, std::string_view shown) {
    if (!equals_header_name(name, wanted)) return;
    if (into.data() != nullptr) repeated_header = shown;
    // A header with an empty value was sent all the same: it must not look absent.
    into = value.empty() ? std::string_view(" ", 1) : value;
  };
  take("host", host, "Host");
  take("origin", origin, "Origin");
  take("sec-fetch-site", fetch_site, "Sec-Fetch-Site");
  take("content-type", content_type, "Content-Type");
  if (forwarding_header.empty() && is_forwarding_header(name)) forwarding_header = name;
}

Result<void> check_local_trust(const LocalTrustFacts& facts) {
  std::string reason = sender_problem(facts);
  if (reason.empty()) reason = header_problem(facts);
  if (reason.empty()) return {};
  return fail(Errc::unauthenticated,
              "a token is needed (create one with 'p2p_admin token issue', and send it as Authorization: "
              "Bearer TOKEN): " +
                  reason,
              {{"hint", reason}});
}

}  // namespace p2p
