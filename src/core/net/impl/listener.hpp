// Listener: accepts connections on a port or a Unix socket. It pauses while the process is short of file
// descriptors: 10% of them, at least 32, are reserved for everything else. Clients wait in the kernel's backlog
// meanwhile.
//
// Threads: the loop's own.
#pragma once

#include <functional>
#include <memory>

#include "base/endpoint.hpp"
#include "base/files/unique_fd.hpp"
#include "net/impl/sockaddr.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {

/// A listening socket, non-blocking and closed on exec. `conflict` when the port is in use.
[[nodiscard]] Result<UniqueFd> bind_and_listen(const Endpoint& at);
/// Another listening socket on the port of `first`, which this process listens on. The kernel distributes the
/// connections over the sockets.
[[nodiscard]] Result<UniqueFd> listen_on_same_port(const UniqueFd& first);

class Listener {
 public:
  /// `client` means nothing for a Unix socket.
  using AcceptHandler = std::function<void(UniqueFd, const Endpoint& client)>;

  /// Called when accepting pauses for lack of descriptors, and when it continues.
  using PauseHandler = std::function<void(bool paused, int descriptors)>;

  Listener(Loop& loop, UniqueFd socket, AcceptHandler on_accept, PauseHandler on_pause = {});

  [[nodiscard]] bool paused() const noexcept { return watch_ == nullptr; }
  /// Continues accepting if enough descriptors are free.
  void resume();
  /// Another socket on the same port.
  [[nodiscard]] Result<UniqueFd> listen_on_same_port() const { return p2p::listen_on_same_port(socket_); }

 private:
  void accept_some();
  void pause();
  [[nodiscard]] bool has_free_descriptors() const;

  Loop& loop_;
  UniqueFd socket_;
  AcceptHandler on_accept_;
  PauseHandler on_pause_;
  int max_descriptor_;              // accepting pauses when a new descriptor reaches this number
  std::unique_ptr<FdWatch> watch_;  // null while paused
};

}  // namespace p2p
