// AsyncSocket: a StreamSocket on an event loop. A pending operation keeps it alive; after close() none calls
// back.
//
// Threads: the loop's own.
#pragma once

#include <cerrno>
#include <memory>
#include <utility>

#include <boost/asio/posix/basic_stream_descriptor.hpp>
#include <boost/asio/post.hpp>

#include "net/loop/native.hpp"
#include "net/sockets/byte_buffer.hpp"
#include "net/sockets/memory_socket.hpp"
#include "net/sockets/stream_socket.hpp"

namespace p2p {

class AsyncSocket : public std::enable_shared_from_this<AsyncSocket> {
 public:
  AsyncSocket(Loop& loop, StreamSocket socket) : socket_(std::move(socket)), descriptor_(loop.native().io) {
    if (socket_.memory() == nullptr) descriptor_.assign(socket_.fd());
  }
  AsyncSocket(const AsyncSocket&) = delete;
  AsyncSocket& operator=(const AsyncSocket&) = delete;
  ~AsyncSocket() { close(); }

  [[nodiscard]] StreamSocket& socket() noexcept { return socket_; }
  [[nodiscard]] bool is_open() const noexcept { return static_cast<bool>(socket_); }
  void close() { release().reset(); }
  /// Pending operations do not call back.
  StreamSocket release() {
    if (descriptor_.is_open()) descriptor_.release();  // leaves the socket open
    if (socket_.memory() != nullptr) socket_.memory()->cancel_waits();
    return std::move(socket_);
  }

  template <class Handler>
  void when_readable(Handler handler) {
    // The kernel does not report what TLS has already read.
    if (socket_.has_buffered_input())
      return boost::asio::post(descriptor_.get_executor(), guard(std::move(handler)));
    if (socket_.memory() != nullptr) return wait_in_memory(MemorySocket::Event::readable, std::move(handler));
    descriptor_.async_wait(Wait::wait_read, guard(std::move(handler)));
  }
  template <class Handler>
  void when_writable(Handler handler) {
    if (socket_.memory() != nullptr) return wait_in_memory(MemorySocket::Event::writable, std::move(handler));
    descriptor_.async_wait(Wait::wait_write, guard(std::move(handler)));
  }

  /// Reads what has arrived into `buffer`, and waits if there is nothing. `done` gets the number of bytes as
  /// from StreamSocket::read, in a later turn of the loop.
  template <class Done>
  void read_some(ByteBuffer& buffer, std::size_t room, Done done) {
    when_readable([this, &buffer, room, done = std::move(done)]() mutable {
      const auto count = socket_.read(buffer.prepare(room, [](const char*, const char*) {}));
      if (count < 0 && (errno == EAGAIN || errno == EINTR)) return read_some(buffer, room, std::move(done));
      done(count);
    });
  }
  /// Sends `bytes`, which stay valid. `done` runs after that or when sending has failed, perhaps within the
  /// call: what the server has sent before closing the connection can still be read.
  template <class Done>
  void write_all(std::string_view bytes, Done done) {
    while (!bytes.empty()) {
      const auto count = socket_.write(bytes);
      if (count >= 0) {
        bytes.remove_prefix(static_cast<std::size_t>(count));
      } else if (errno == EAGAIN) {
        return when_writable(
            [this, bytes, done = std::move(done)]() mutable { write_all(bytes, std::move(done)); });
      } else if (errno != EINTR) {
        break;
      }
    }
    done();
  }

 private:
  using Wait = boost::asio::posix::descriptor_base;

  void wait_in_memory(MemorySocket::Event event, Job job);

  template <class Handler>
  auto guard(Handler handler) {
    return [self = shared_from_this(),
            handler = std::move(handler)](const boost::system::error_code& = {}) mutable {
      if (self->is_open()) handler();
    };
  }

  StreamSocket socket_;
  boost::asio::posix::basic_stream_descriptor<LoopExecutor> descriptor_;
};

}  // namespace p2p
