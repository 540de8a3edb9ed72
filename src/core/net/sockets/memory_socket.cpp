#include "net/sockets/memory_socket.hpp"

#include <cerrno>
#include <mutex>
#include <new>
#include <string>

#include "base/memory/empty_buffer.hpp"
#include "base/memory/memory_budget.hpp"

namespace p2p {

/// One direction.
struct MemorySocket::Pipe {
  [[nodiscard]] std::string_view unread() const { return std::string_view(bytes).substr(taken); }
  [[nodiscard]] bool is_readable() const { return is_closed || !unread().empty(); }
  [[nodiscard]] bool is_writable() const { return is_closed || unread().size() <= capacity / 2; }

  /// With the lock held, so that nothing runs after `cancel_waits`.
  void wake() noexcept {
    try {
      if (reader && is_readable()) std::exchange(reader, {})();
      if (writer && is_writable()) std::exchange(writer, {})();
    } catch (const std::bad_alloc&) {
      MemoryBudget::process().count_refusal();
      is_closed = true;
    }
  }

  void close() noexcept {
    const std::lock_guard lock(mutex);
    is_closed = true;
    wake();
  }

  std::mutex mutex;
  std::string bytes;
  std::size_t taken = 0;  // of `bytes`
  bool is_closed = false;
  Job reader, writer;
};

MemorySocket::~MemorySocket() {
  cancel_waits();
  input_->close();
  output_->close();
}

std::ptrdiff_t MemorySocket::read(std::span<char> room) noexcept {
  Pipe& pipe = *input_;
  const std::lock_guard lock(pipe.mutex);
  if (!pipe.is_readable()) {
    errno = EAGAIN;
    return -1;
  }
  const std::size_t count = pipe.unread().copy(room.data(), room.size());
  pipe.taken += count;
  if (pipe.taken > pipe.bytes.size() / 2) pipe.bytes.erase(0, std::exchange(pipe.taken, 0));
  if (pipe.bytes.empty()) empty_buffer(pipe.bytes);
  pipe.wake();
  return static_cast<std::ptrdiff_t>(count);
}

std::ptrdiff_t MemorySocket::write(std::string_view bytes) noexcept {
  Pipe& pipe = *output_;
  const std::lock_guard lock(pipe.mutex);
  if (pipe.is_closed || pipe.unread().size() == capacity) {
    errno = pipe.is_closed ? EPIPE : EAGAIN;
    return -1;
  }
  bytes = bytes.substr(0, capacity - pipe.unread().size());
  try {
    pipe.bytes += bytes;
  } catch (const std::bad_alloc&) {  // no exception may pass through OpenSSL
    errno = ENOMEM;
    return -1;
  }
  pipe.wake();
  return std::ssize(bytes);
}

void MemorySocket::shut_down_output() noexcept { output_->close(); }

bool MemorySocket::is_readable() const noexcept {
  const std::lock_guard lock(input_->mutex);
  return input_->is_readable();
}

void MemorySocket::wait(Event event, Job wake) {
  Pipe& pipe = event == Event::readable ? *input_ : *output_;
  const std::lock_guard lock(pipe.mutex);
  Job& waiting = event == Event::readable ? pipe.reader : pipe.writer;
  waiting = std::move(wake);
  pipe.wake();
}

void MemorySocket::cancel_waits() noexcept {
  const std::scoped_lock lock(input_->mutex, output_->mutex);
  input_->reader = nullptr;
  output_->writer = nullptr;
}

std::pair<StreamSocket, StreamSocket> memory_socket_pair() {
  const auto there = std::make_shared<MemorySocket::Pipe>(), back = std::make_shared<MemorySocket::Pipe>();
  return {StreamSocket(std::make_shared<MemorySocket>(back, there)),
          StreamSocket(std::make_shared<MemorySocket>(there, back))};
}

std::ptrdiff_t StreamSocket::read_memory(std::span<char> room) { return memory_->read(room); }
std::ptrdiff_t StreamSocket::write_memory(std::string_view bytes) { return memory_->write(bytes); }

}  // namespace p2p
