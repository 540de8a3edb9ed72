// connect_to: opens a connection without blocking the loop. The protocol is up to the caller (see ByteStream).
//
// Threads: the loop's own.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "base/endpoint.hpp"
#include "base/result.hpp"
#include "net/loop/loop.hpp"
#include "net/sockets/stream_socket.hpp"
#include "net/tls/tls_context.hpp"

namespace p2p {

/// Whether a connection needs a file descriptor, or may be a MemorySocket.
enum class SocketKind : std::uint8_t { descriptor, any };

using DialCallback = std::move_only_function<void(Result<StreamSocket>)>;
/// Provides a connected, non-blocking socket without TLS. `done` runs at most once, in a later turn of `loop`.
using Dial = std::function<void(Loop& loop, SocketKind kind, DialCallback done)>;

/// A server: over TCP, with TLS or without, over a Unix socket, or wherever `dial` leads.
struct ServerAddress {
  ServerAddress(const Endpoint& at, TlsClientPtr client = {}) : endpoint(at), tls(std::move(client)) {}
  explicit ServerAddress(std::string path) : socket_path(std::move(path)) {}

  Endpoint endpoint;
  std::string socket_path{};  ///< not empty: a Unix socket
  TlsClientPtr tls{};         ///< null: no TLS
  /// Decides by the server's certificate whether it is the right one, before anything is sent.
  std::function<Result<void>(const TlsPeer&)> check_server{};
  TlsHello hello{};
  Dial dial{};         ///< if set, it replaces the connection to `endpoint`
  std::string name{};  ///< with `dial`: the server's name in messages and in the Host header
  SocketKind socket_kind = SocketKind::descriptor;

  [[nodiscard]] std::string text() const {
    return dial ? name : socket_path.empty() ? endpoint.text() : socket_path;
  }
};

using ConnectCallback = std::move_only_function<void(Result<StreamSocket>)>;

/// node_unreachable: "cannot reach 10.0.0.5:8001: connection refused"; the cause is also in the detail
/// `reason`. The detail `certificate` is true when the dates of the server's certificate are the
/// reason.
[[nodiscard]] Error unreachable(const std::string& address, std::string cause);

/// `done` runs once, in a later turn of the loop: with a socket whose TLS handshake is complete;
/// node_unreachable with the cause; `timeout`; or unauthenticated when it is another server. Destroyed without
/// running when the loop ends first. A Unix socket whose backlog is full counts as unreachable.
void connect_to(Loop& loop, const ServerAddress& server, std::chrono::milliseconds timeout,
                ConnectCallback done);

}  // namespace p2p
