// Local trust: whether POST /auth/token may be served without credentials. Only to a process of the node's
// own user on this machine, which could trace or replace the node anyway. Six conditions exclude everybody
// else: other users, web pages in a local browser, and remote clients behind a local proxy. Over the node's Unix
// socket, which neither a browser nor another machine can reach, the addresses and `Host` do not matter.
//
// A pure function of the facts below. The caller asks the kernel who owns the socket, and passes every header
// to `add_header`, so that a repeated one is noticed.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <sys/types.h>

#include "base/result.hpp"

namespace p2p {

struct LocalTrustFacts {
  bool enabled = true;              ///< auth.local_trust
  bool unix_socket = false;         ///< the request came over it, not TCP
  bool relayed = false;             ///< it came through a hub, whatever its socket and addresses suggest
  bool listeners_loopback = false;  ///< every listener of the process
  bool client_loopback = false;     ///< getpeername
  bool server_loopback = false;     ///< getsockname
  Result<uid_t> socket_owner = fail(Errc::not_found, "not determined");  ///< of the client's socket
  uid_t own_uid = 0;
  std::string_view listen_address;  ///< where the request arrived, an IP address without brackets
  std::uint16_t port = 0;

  /// Records the headers that matter for local trust. Call it for each header of the request, in order.
  void add_header(std::string_view name, std::string_view value);

  std::string_view host, origin, fetch_site, content_type;  ///< values; the last one seen
  std::string_view forwarding_header;                       ///< name of the first forwarding header
  std::string_view repeated_header;                         ///< name of a header above that was sent twice
};

/// Nothing, or unauthenticated with the first condition that failed as `hint`.
[[nodiscard]] Result<void> check_local_trust(const LocalTrustFacts& facts);

}  // namespace p2p
