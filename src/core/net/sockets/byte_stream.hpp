// ByteStream: a connected socket for protocols in which both ends send at any time. Received bytes are passed
// to the listener as one block until it has consumed them; all output of one turn of the loop is sent in one
// write.
//
//   stream.output() += frame;  stream.flush_soon();
//
// Output that the peer does not read is queued in memory without a limit: check `queued` before sending more.
//
// A large message is received when MemoryBudget has room for it. Until then nothing is read from the socket, for a
// second at most; then the message is skipped.
//
// Threads:  the loop's own.
// Lifetime: the loop and the listener outlive it. A callback may destroy it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "net/loop/loop.hpp"
#include "net/sockets/stream_socket.hpp"

namespace p2p {

class ByteStreamListener {
 public:
  /// `unread`: all bytes received and not yet consumed. Returns how many of them are consumed now. Called
  /// again when more bytes arrive.
  virtual std::size_t on_bytes(std::string_view unread) = 0;
  /// The size of the message that `unread` begins with, also if it is incomplete; 0 when that is not known yet.
  [[nodiscard]] virtual std::size_t message_size(std::string_view /*unread*/) const { return 0; }
  /// There is no memory for a message, which is skipped. `begin` is what has been received of it, at least its first
  /// 256 bytes. The call that it belongs to ends with `why`.
  virtual void on_skipped(std::string_view /*begin*/, Error /*why*/) {}
  /// `queued` was over `stream_buffer_limit` and has dropped below it.
  virtual void on_writable() = 0;
  /// The connection was closed by the peer or by an error. No further callback follows.
  virtual void on_closed(const std::string& why) = 0;

 protected:
  ~ByteStreamListener() = default;
};

class ByteStream {
 public:
  /// `read`: bytes already read from it; they are delivered in the loop's next
  /// turn.
  ByteStream(Loop& loop, StreamSocket socket, std::string_view read, ByteStreamListener& listener);
  ByteStream(const ByteStream&) = delete;
  ByteStream& operator=(const ByteStream&) = delete;
  /// Closes the connection; unsent output is lost.
  ~ByteStream();

  /// Output buffer: what is appended here is sent with the next flush.
  [[nodiscard]] std::string& output() noexcept;
  /// Sends the output in the loop's next turn, or when the running on_bytes returns.
  void flush_soon();
  /// Sends a part of the output from within on_bytes, as far as the socket takes it at once: the peer can start on it
  /// while this end goes on with its input. False when the socket has no more room. No callback follows from it; the
  /// next flush reports errors.
  [[nodiscard]] bool send_part();
  /// Bytes not yet accepted by the socket.
  [[nodiscard]] std::size_t queued() const noexcept;
  /// Bytes accepted by the socket since the start.
  [[nodiscard]] std::uint64_t sent() const noexcept;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;  // shared with pending asynchronous waits
};

}  // namespace p2p
