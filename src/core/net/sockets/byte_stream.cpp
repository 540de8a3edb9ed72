#include "net/sockets/byte_stream.hpp"

#include <algorithm>
#include <cerrno>
#include <new>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "base/memory/empty_buffer.hpp"
#include "base/memory/memory_budget.hpp"
#include "net/http_server/http_server.hpp"
#include "net/impl/async_socket.hpp"
#include "net/sockets/byte_buffer.hpp"

namespace p2p {
namespace {

// Bytes. There are few streams, and much passes over each: larger buffers are freed when they are empty.
constexpr std::size_t max_kept_stream_buffer = 256 * 1024;
constexpr std::size_t read_at_once = 64 * 1024;
constexpr std::size_t least_begin = 256;  // bytes of a message that are read before it may be skipped

// How often and how long large messages wait for memory, until one gets some. Longer would delay the small ones behind
// them too much.
constexpr int max_memory_waits = 50;
constexpr std::chrono::milliseconds memory_wait{20};

}  // namespace

struct ByteStream::Impl : std::enable_shared_from_this<Impl> {
  Impl(Loop& loop_in, StreamSocket socket_in, ByteStreamListener& listener_in)
      : loop(loop_in),
        listener(&listener_in),
        socket(std::make_shared<AsyncSocket>(loop_in, std::move(socket_in))) {}

  void start(std::string_view read) {
    const int on = 1;
    ::setsockopt(socket->socket().fd(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (read.empty()) return wait_for_input();
    append_input(read);
    loop.post([self = shared_from_this()] {
      if (self->listener == nullptr) return;
      self->notify_listener();
      if (self->listener != nullptr) self->wait_for_input();
    });
  }

  void append_input(std::string_view bytes) {
    const auto room = input.prepare(bytes.size(), [](const char*, const char*) {});
    bytes.copy(room.data(), bytes.size());
    input.commit(bytes.size());
  }

  void wait_for_input() {
    if (input.size() >= least_begin && expected == 0 && !make_room_for_message()) {
      if (MemoryBudget::process().can_fit(listener->message_size(input.view())) &&
          memory_waits < max_memory_waits) {
        ++memory_waits;
        loop.post_at(loop.clock().now() + memory_wait, [self = shared_from_this()] {
          if (self->listener != nullptr) self->wait_for_input();
        });
        return;
      }
      skip_message();
      if (listener == nullptr) return;
    }
    socket->when_readable([self = shared_from_this()] {
      if (self->listener == nullptr) return;
      try {
        self->to_skip > 0 ? self->skip() : self->receive();
      } catch (const std::bad_alloc&) {
        MemoryBudget::process().count_refusal();
        return self->end("the connection was closed because there was not enough memory to read from it");
      }
      if (self->listener != nullptr) self->wait_for_input();
    });
  }

  /// Reserves memory for the rest of the message that the input begins with. False when there is none at the moment.
  bool make_room_for_message() {
    const std::size_t size = listener->message_size(input.view());
    if (size <= MemoryBudget::small_message || size <= input.size()) return true;
    if (!MemoryBudget::process().has_room(size)) return false;
    try {
      (void)input.prepare(size - input.size() + read_at_once, [](const char*, const char*) {});
    } catch (const std::bad_alloc&) {
      return false;
    }
    expect(size);
    memory_waits = 0;
    return true;
  }

  void expect(std::size_t size) {
    MemoryBudget::process().update(expected, size);
    expected = size;
  }

  void skip_message() {
    const std::size_t size = listener->message_size(input.view());
    to_skip = size - input.size();
    const std::string begin(input.view().substr(0, least_begin));
    input.consume(input.size());
    input.shrink_if_empty(max_kept_stream_buffer);
    listener->on_skipped(begin, MemoryBudget::process().refuse(size));
  }

  void skip() {
    const auto room = input.prepare(read_at_once, [](const char*, const char*) {});
    const auto count = socket->socket().read(room.first(std::min(room.size(), to_skip)));
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (count < 0) return end(socket->socket().error_text());
    if (count == 0) return end("the connection was closed");
    to_skip -= static_cast<std::size_t>(count);
  }

  void receive() {
    const auto room = input.prepare(read_at_once, [](const char*, const char*) {});
    const auto count = socket->socket().read(room);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (count < 0) return end(socket->socket().error_text());
    if (count == 0) return end("the connection was closed");
    input.commit(static_cast<std::size_t>(count));
    notify_listener();
  }

  /// Output that the listener adds during the callback is sent at the end, in one write.
  void notify_listener() {
    if (expected > 0 && input.size() >= expected) expect(0);  // complete
    in_callback = true;
    const std::size_t used = listener->on_bytes(input.view());
    in_callback = false;
    if (listener == nullptr) return;
    input.consume(used);
    input.shrink_if_empty(max_kept_stream_buffer);
    flush();
  }

  void flush_soon() {
    if (in_callback || writing || flush_posted) return;
    flush_posted = true;
    loop.post([self = shared_from_this()] {
      self->flush_posted = false;
      if (self->listener != nullptr) self->flush();
    });
  }

  bool send_part() {
    if (writing) return false;
    on_writable_due = on_writable_due || output.size() - sent >= stream_buffer_limit;
    const auto count = socket->socket().write(std::string_view(output).substr(sent));
    if (count <= 0) return false;
    sent += static_cast<std::size_t>(count);
    total_sent += static_cast<std::uint64_t>(count);
    return sent == output.size();
  }

  void flush() {
    if (writing) return;
    on_writable_due = on_writable_due || output.size() - sent >= stream_buffer_limit;
    while (sent < output.size()) {
      const auto count = socket->socket().write(std::string_view(output).substr(sent));
      if (count >= 0) {
        sent += static_cast<std::size_t>(count);
        total_sent += static_cast<std::uint64_t>(count);
      } else if (errno == EAGAIN) {
        return wait_until_writable();
      } else if (errno == EPIPE || errno == ECONNRESET) {
        break;  // the end comes after what the other side sent before it closed: it is still to be read
      } else if (errno != EINTR) {
        return end(socket->socket().error_text());
      }
    }
    empty_buffer(output, max_kept_stream_buffer);
    sent = 0;
    if (counted_output > 0) count_output(0);
    notify_if_writable();
  }

  void wait_until_writable() {
    writing = true;
    count_output(output.size() - sent);
    if (sent > output.size() / 2) output.erase(0, std::exchange(sent, 0));  // each byte is moved once at most
    socket->when_writable([self = shared_from_this()] {
      if (self->listener == nullptr) return;
      self->writing = false;
      self->flush();
    });
    notify_if_writable();
  }

  void count_output(std::size_t waiting) {
    MemoryBudget::process().update(counted_output, waiting);
    counted_output = waiting;
  }

  void notify_if_writable() {
    if (output.size() - sent < stream_buffer_limit && std::exchange(on_writable_due, false))
      listener->on_writable();
  }

  void end(const std::string& why) {
    ByteStreamListener* notified = std::exchange(listener, nullptr);
    close();
    notified->on_closed(why);
  }

  void close() {
    listener = nullptr;
    expect(0);
    count_output(0);
    socket->close();
  }

  Loop& loop;
  ByteStreamListener* listener;  // null once the connection has ended
  std::shared_ptr<AsyncSocket> socket;
  ByteBuffer input;
  std::string output;
  std::size_t sent = 0;  // of output
  std::uint64_t total_sent = 0;
  std::size_t expected = 0;        // bytes of the large message that is being received
  std::size_t to_skip = 0;         // bytes of one for which there was no memory
  int memory_waits = 0;            // since a large message got memory
  std::size_t counted_output = 0;  // as MemoryBudget knows it
  bool in_callback = false, flush_posted = false;
  bool writing = false;          // waiting until the socket is writable
  bool on_writable_due = false;  // the listener is to get on_writable
};

ByteStream::ByteStream(Loop& loop, StreamSocket socket, std::string_view read, ByteStreamListener& listener)
    : impl_(std::make_shared<Impl>(loop, std::move(socket), listener)) {
  impl_->start(read);
}

ByteStream::~ByteStream() { impl_->close(); }

std::string& ByteStream::output() noexcept { return impl_->output; }

void ByteStream::flush_soon() { impl_->flush_soon(); }

bool ByteStream::send_part() { return impl_->send_part(); }

std::uint64_t ByteStream::sent() const noexcept { return impl_->total_sent; }

std::size_t ByteStream::queued() const noexcept { return impl_->output.size() - impl_->sent; }

}  // namespace p2p
