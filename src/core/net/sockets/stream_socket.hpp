// StreamSocket: a connected, non-blocking socket, with TLS or without. Its functions have the results of
// recv(2) and send(2), so the code that uses it is the same for both.
//
//   StreamSocket plain(std::move(fd));
//   StreamSocket secured = tls_server.accept(std::move(fd));  // the first reads do the handshake
//
// Threads: one at a time.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <sys/socket.h>

#include "base/files/unique_fd.hpp"
#include "base/time/clock.hpp"

namespace p2p {

/// StreamSocket::error_text begins with it when the other end's certificate was not accepted.
inline constexpr std::string_view certificate_rejected = "TLS: certificate rejected: ";

/// What the other end's certificate says.
struct TlsPeer {
  std::string uri{};        ///< the URI in its certificate; empty: it has sent none
  bool is_expired = false;  ///< by this machine's clock the certificate is not valid now, and it is otherwise
  bool is_early = false;    ///< also set when it will be valid later
  WallTime valid_until{};
  std::string serial{};     ///< the bytes of the certificate's serial number
  bool is_resumed = false;  ///< the certificate is that of an earlier handshake
};

class MemorySocket;

class StreamSocket {
 public:
  class Tls;  // net/impl/tls_session.hpp

  StreamSocket() noexcept = default;
  StreamSocket(UniqueFd fd) noexcept : fd_(std::move(fd)) {}
  explicit StreamSocket(std::shared_ptr<MemorySocket> memory) noexcept : memory_(std::move(memory)) {}
  StreamSocket(StreamSocket plain, Tls* tls) noexcept : StreamSocket(std::move(plain)) { tls_.reset(tls); }
  StreamSocket(StreamSocket&&) noexcept = default;
  StreamSocket& operator=(StreamSocket&& other) noexcept {
    reset();
    fd_ = std::move(other.fd_);
    memory_ = std::move(other.memory_);
    tls_ = std::move(other.tls_);
    return *this;
  }
  ~StreamSocket() { reset(); }

  [[nodiscard]] int fd() const noexcept { return fd_.get(); }
  /// If it is not null, there is no descriptor.
  [[nodiscard]] MemorySocket* memory() const noexcept { return memory_.get(); }
  [[nodiscard]] explicit operator bool() const noexcept { return fd_ || memory_ != nullptr; }

  /// Bytes read; 0 at the end of the input; -1 with errno: EAGAIN when there are none now, EPROTO when TLS
  /// has failed.
  [[nodiscard]] std::ptrdiff_t read(std::span<char> room) {
    if (tls_ != nullptr) return read_tls(room);
    if (memory_ != nullptr) return read_memory(room);
    return ::recv(fd_.get(), room.data(), room.size(), MSG_DONTWAIT);
  }
  /// Bytes accepted; -1 with errno, as above. After EAGAIN the next call must begin with the same bytes.
  [[nodiscard]] std::ptrdiff_t write(std::string_view bytes) {
    if (tls_ != nullptr) return write_tls(bytes);
    if (memory_ != nullptr) return write_memory(bytes);
    return ::send(fd_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  }
  /// From now on TLS moves many records with each system call, at the cost of two buffers of 256 KiB.
  void expect_bulk();
  /// Frees those buffers, unless they hold data.
  void end_bulk() noexcept;
  /// Whether a read may return bytes although the kernel reports none: TLS reads ahead.
  [[nodiscard]] bool has_buffered_input() const noexcept {
    return tls_ != nullptr && has_buffered_tls_input();
  }
  /// Whether bytes or the end of the input are waiting to be read.
  [[nodiscard]] bool is_readable() const noexcept;
  /// The reason for the last -1, in lower case; reads errno.
  [[nodiscard]] std::string error_text() const;

  /// Whether TLS has failed only because of this machine's clock or the dates of the other end's certificate.
  [[nodiscard]] bool has_date_error() const noexcept { return tls_ != nullptr && tls_has_date_error(); }

  [[nodiscard]] bool is_tls() const noexcept { return tls_ != nullptr; }
  /// TLS: the handshake is not complete. Do not write until it is.
  [[nodiscard]] bool is_handshaking() const noexcept { return tls_ != nullptr && tls_is_handshaking(); }
  /// Continues the handshake: 1 when it is complete, -1 with errno. After EAGAIN it waits for input, or for
  /// room for output if `waits_for_output`.
  [[nodiscard]] int handshake();
  [[nodiscard]] bool waits_for_output() const noexcept;
  /// Null without TLS, and until the handshake is complete.
  [[nodiscard]] const TlsPeer* tls_peer() const { return tls_ == nullptr ? nullptr : read_tls_peer(); }

  /// Continues without TLS after it has failed, to discard what still arrives.
  void drop_tls() noexcept { tls_.reset(); }
  /// Sends no more; the other end sees the end of the input.
  void shut_down_output();
  /// Closes; the other end sees the end of the input.
  void reset() noexcept;
  /// When it is closed, the other end will see a broken connection instead.
  void break_at_close() noexcept;
  /// The plain socket; only without TLS.
  [[nodiscard]] UniqueFd release() noexcept { return std::move(fd_); }

 private:
  struct FreeTls {
    void operator()(Tls* tls) const noexcept;
  };
  [[nodiscard]] std::ptrdiff_t read_tls(std::span<char> room);
  [[nodiscard]] std::ptrdiff_t write_tls(std::string_view bytes);
  [[nodiscard]] std::ptrdiff_t read_memory(std::span<char> room);
  [[nodiscard]] std::ptrdiff_t write_memory(std::string_view bytes);
  [[nodiscard]] bool has_buffered_tls_input() const noexcept;
  [[nodiscard]] bool tls_is_handshaking() const noexcept;
  [[nodiscard]] bool tls_has_date_error() const noexcept;
  [[nodiscard]] const TlsPeer* read_tls_peer() const;

  UniqueFd fd_;
  std::shared_ptr<MemorySocket> memory_;
  std::unique_ptr<Tls, FreeTls> tls_;  // null: no TLS
};

}  // namespace p2p
