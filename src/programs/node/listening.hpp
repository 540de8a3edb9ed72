// Binds the port of a node: the configured one, the default of its role, or for a worker the first free one.
#pragma once

#include <memory>

#include "base/log/log.hpp"
#include "base/time/clock.hpp"
#include "config/config.hpp"
#include "net/http_server/http_server.hpp"
#include "net/sockets/udp_socket.hpp"

namespace p2p {

struct BoundPort {
  Endpoint address;
  std::unique_ptr<UdpSocket> udp;  ///< bound to the same port
};

/// Binds `server` and a UDP socket to the same port before any loop runs: the port of `config`, else 8001 for
/// a coordinator, else the first free one up to 8101: from 8002 on or, if other machines reach the worker, from
/// 8001. If the port is in use it blocks for up to 2 s, because a node that was just killed may still hold it;
/// then it returns `conflict`, which names the process that uses the port.
[[nodiscard]] Result<BoundPort> listen_on(HttpServer& server, const Config& config, const Clock& clock,
                                          Log& log);

}  // namespace p2p
