// The TCP connections of one port, from the kernel's sock_diag(7). Unlike /proc/net/tcp, it filters by port and counts bytes.
#pragma once

#include <cstdint>
#include <vector>

#include "base/endpoint.hpp"
#include "base/result.hpp"

namespace p2p {

struct TcpConnection {
  Endpoint local{}, remote{};
  std::uint64_t received = 0, sent = 0;  ///< bytes; 0 for a closed connection
};

/// With the closed ones that the kernel remembers (TIME_WAIT). A port of 0 matches any.
[[nodiscard]] Result<std::vector<TcpConnection>> tcp_connections(std::uint16_t local_port,
                                                                 std::uint16_t remote_port);

}  // namespace p2p
