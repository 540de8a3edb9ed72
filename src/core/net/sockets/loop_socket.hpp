// LoopSocket: a connected socket whose owner decides when to read and write, for protocols with flow control of their own.
// Others use ByteStream.
//
// Threads: the loop's own. After `close` no job runs.
#pragma once

#include <memory>
#include <utility>

#include "base/endpoint.hpp"
#include "base/result.hpp"
#include "net/loop/loop.hpp"
#include "net/sockets/stream_socket.hpp"

namespace p2p {

class AsyncSocket;

class LoopSocket {
 public:
  LoopSocket(Loop& loop, StreamSocket socket);
  LoopSocket(const LoopSocket&) = delete;
  LoopSocket& operator=(const LoopSocket&) = delete;
  ~LoopSocket() { close(); }

  [[nodiscard]] StreamSocket& socket() noexcept;
  [[nodiscard]] bool is_open() const noexcept;
  /// Each job runs once, in a later turn of the loop.
  void when_readable(Job job);
  void when_writable(Job job);
  void close();
  /// As `close`, but the socket stays open.
  [[nodiscard]] StreamSocket release();

  /// The kernel accepts no more while so many bytes are unsent, so the owner can still choose what is sent next.
  void limit_unsent(int bytes);
  [[nodiscard]] Endpoint local_address();

 private:
  std::shared_ptr<AsyncSocket> socket_;  // shared with pending waits
};

/// Two connected Unix sockets that do not block.
[[nodiscard]] Result<std::pair<UniqueFd, UniqueFd>> nonblocking_socket_pair();

}  // namespace p2p
