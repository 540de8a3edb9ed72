// KeptConnections: idle TLS connections to other nodes, at most one for each node. A handshake costs both nodes far more than
// a small request, and after a command on the whole fleet all nodes make such requests at the same time.
//
// Threads:  the loop's.
// Lifetime: the loop outlives it.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <string>

#include "base/threads/executor.hpp"
#include "net/sockets/connect.hpp"

namespace p2p {

class KeptConnections {
 public:
  /// Each costs a descriptor and about 30 KiB.
  static constexpr std::size_t max_connections = 256;
  /// Shorter than the default of `http.idle_timeout`, after which the other node closes the connection.
  static constexpr std::chrono::seconds idle_limit{55};

  explicit KeptConnections(Executor& loop) : loop_(loop) {}
  KeptConnections(const KeptConnections&) = delete;
  KeptConnections& operator=(const KeptConnections&) = delete;
  ~KeptConnections() { clear(); }

  /// Closes the socket instead if there is no room for it. `instance` identifies one start of the node.
  void keep(const std::string& node, std::string instance, const ServerAddress& server, StreamSocket socket);
  /// The connection to the node, provided that a new one would be made with the same certificates, and be accepted.
  /// Otherwise an empty socket.
  [[nodiscard]] StreamSocket take(const std::string& node, std::string_view instance,
                                  const ServerAddress& server);
  void clear();

 private:
  struct Connection {
    StreamSocket socket;
    std::string instance;
    Endpoint endpoint;
    TlsClientPtr tls;  // replaced when this node's certificate or the CA changes
    Executor::TimerId timer = 0;
  };

  Executor& loop_;
  std::map<std::string, Connection> connections_;
};

}  // namespace p2p
