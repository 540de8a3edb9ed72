// ClientName: what logs and audit records call a client. Cheap to keep with each request: the text is made when
// something is written.
//
// Threads: any.
#pragma once

#include <optional>
#include <string>

#include "base/endpoint.hpp"
#include "net/sockets/unix_socket.hpp"

namespace p2p {

struct ClientName {
  Endpoint address;
  std::optional<LocalPeer> process;  ///< set on a Unix socket, where `address` means nothing

  /// "10.0.0.5:51422", "unix:uid=1000"
  [[nodiscard]] std::string text() const;
  /// The same without the port, which is another one for each connection: "10.0.0.5", "unix:uid=1000".
  [[nodiscard]] std::string text_without_port() const;
};

}  // namespace p2p
