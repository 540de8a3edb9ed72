// TlsPort: listens for TLS connections, and sorts them by the protocol that the client offers (ALPN). It completes the
// handshake for one protocol, and passes all other connections on without reading from them.
//
// Threads: the loop's own. A callback may not destroy it.
// Limits:  a client has `greeting_time` for its handshake; beyond `max_greeting` such clients, the oldest is dropped.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string_view>

#include "base/endpoint.hpp"
#include "net/loop/loop.hpp"
#include "net/tls/tls_context.hpp"

namespace p2p {

class TlsPort {
 public:
  static constexpr std::chrono::seconds greeting_time{10};
  static constexpr std::size_t max_greeting = 1024;  ///< each needs a descriptor and up to 64 KiB

  struct Handlers {
    std::string_view protocol;
    std::function<TlsServerPtr()> server;
    std::function<void(StreamSocket, const Endpoint& client)> secured;
    std::function<void(UniqueFd, const Endpoint& client)> other;
  };

  /// `conflict` when the port is in use; port 0 chooses a free one.
  [[nodiscard]] static Result<std::unique_ptr<TlsPort>> listen(Loop& loop, const Endpoint& address,
                                                               Handlers handlers);
  TlsPort(const TlsPort&) = delete;
  TlsPort& operator=(const TlsPort&) = delete;
  ~TlsPort();

  /// Call it once a second.
  void tick();
  [[nodiscard]] const Endpoint& address() const noexcept;

 private:
  struct Impl;
  explicit TlsPort(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
  std::shared_ptr<Impl> impl_;  // timers refer to it weakly
};

}  // namespace p2p
