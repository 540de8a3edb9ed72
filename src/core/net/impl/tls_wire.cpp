#include "net/impl/tls_wire.hpp"

#include <cerrno>
#include <new>

#include <sys/socket.h>

namespace p2p {
namespace {

// OpenSSL's own BIO for sockets uses write(2), which raises SIGPIPE.

TlsWire& wire_of(BIO* bio) { return *static_cast<TlsWire*>(BIO_get_data(bio)); }

int read_wire(BIO* bio, char* room, int size) {
  BIO_clear_retry_flags(bio);
  const std::ptrdiff_t count = wire_of(bio).read({room, static_cast<std::size_t>(size)});
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) BIO_set_retry_read(bio);
  return static_cast<int>(count);
}

int write_wire(BIO* bio, const char* bytes, int size) {
  BIO_clear_retry_flags(bio);
  const std::ptrdiff_t count = wire_of(bio).write({bytes, static_cast<std::size_t>(size)});
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) BIO_set_retry_write(bio);
  return static_cast<int>(count);
}

long control_wire(BIO* /*bio*/, int command, long /*number*/, void* /*pointer*/) {
  return command == BIO_CTRL_FLUSH ? 1 : 0;
}

const BIO_METHOD* wire_method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "socket");
    if (made == nullptr) throw std::bad_alloc();
    BIO_meth_set_read(made, &read_wire);
    BIO_meth_set_write(made, &write_wire);
    BIO_meth_set_ctrl(made, &control_wire);
    return made;
  }();
  return method;
}

}  // namespace

BIO* TlsWire::make_bio() {
  BIO* const bio = BIO_new(wire_method());
  if (bio == nullptr) throw std::bad_alloc();
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  return bio;
}

/// The output is reserved here, with room for the overhead of its records, because no exception may pass through OpenSSL.
void TlsWire::begin_bulk() {
  if (is_bulk()) return;
  collected_.reserve(batch_bytes + batch_bytes / 8);
  input_ = std::make_unique_for_overwrite<char[]>(batch_bytes);
}

void TlsWire::end_bulk() noexcept {
  if (has_input() || !collected_.empty()) return;
  input_.reset();
  std::string().swap(collected_);
}

std::ptrdiff_t TlsWire::receive(std::span<char> room) {
  if (memory_ != nullptr) return memory_->read(room);
  return ::recv(fd_, room.data(), room.size(), MSG_DONTWAIT);
}

std::ptrdiff_t TlsWire::send(std::string_view bytes) {
  if (memory_ != nullptr) return memory_->write(bytes);
  return ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
}

std::ptrdiff_t TlsWire::read(std::span<char> room) {
  if (!is_bulk()) return receive(room);
  if (unread_.empty()) {
    const std::ptrdiff_t got = receive({input_.get(), batch_bytes});
    if (got <= 0) return got;
    unread_ = {input_.get(), static_cast<std::size_t>(got)};
  }
  const std::size_t count = unread_.copy(room.data(), room.size());
  unread_.remove_prefix(count);
  return static_cast<std::ptrdiff_t>(count);
}

std::ptrdiff_t TlsWire::write(std::string_view bytes) {
  if (is_collecting_ && collected_.size() + bytes.size() <= collected_.capacity()) {
    collected_ += bytes;
    return std::ssize(bytes);
  }
  if (collected_.empty()) return send(bytes);
  errno = EAGAIN;
  return -1;
}

bool TlsWire::send_collected() {
  while (sent_ < collected_.size()) {
    const std::ptrdiff_t count = send(std::string_view(collected_).substr(sent_));
    if (count < 0) return false;
    sent_ += static_cast<std::size_t>(count);
  }
  collected_.clear();
  sent_ = 0;
  return true;
}

}  // namespace p2p
