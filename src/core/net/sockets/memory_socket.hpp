// MemorySocket: one end of a connection between two threads of this process. It behaves like a Unix socket that does not
// block, but needs no file descriptor and no system call.
//
//   auto [near, far] = memory_socket_pair();
//
// The pair works with TLS, ByteStream, LoopSocket and the HTTP clients. It does not work with HttpServer, or with any other code
// that needs StreamSocket::fd.
//
// Threads: one at a time for each end.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "base/threads/executor.hpp"
#include "net/sockets/stream_socket.hpp"

namespace p2p {

class MemorySocket {
 public:
  /// Unread bytes in each direction, about as many as in a Unix socket.
  static constexpr std::size_t capacity = std::size_t{192} << 10U;
  enum class Event : std::uint8_t { readable, writable };
  struct Pipe;

  MemorySocket(std::shared_ptr<Pipe> input, std::shared_ptr<Pipe> output) noexcept
      : input_(std::move(input)), output_(std::move(output)) {}
  MemorySocket(const MemorySocket&) = delete;
  MemorySocket& operator=(const MemorySocket&) = delete;
  /// The other end can still read what was written.
  ~MemorySocket();

  /// These two have the results of recv(2) and send(2).
  [[nodiscard]] std::ptrdiff_t read(std::span<char> room) noexcept;
  [[nodiscard]] std::ptrdiff_t write(std::string_view bytes) noexcept;
  void shut_down_output() noexcept;
  [[nodiscard]] bool is_readable() const noexcept;

  /// `wake` runs once, inside this call or on the other end's thread, and must not use either end. It replaces an earlier one.
  void wait(Event event, Job wake);
  void cancel_waits() noexcept;

 private:
  const std::shared_ptr<Pipe> input_, output_;
};

[[nodiscard]] std::pair<StreamSocket, StreamSocket> memory_socket_pair();

}  // namespace p2p
