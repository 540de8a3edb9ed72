// TlsWire: the socket below a TLS session, as OpenSSL's BIO. By default each record is one system call. For bulk data it
// reads and writes many records at once, which halves the kernel's work.
//
// Threads: one at a time. Lifetime: it outlives its BIO, and the socket stays open as long.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include <openssl/bio.h>

#include "net/sockets/memory_socket.hpp"

namespace p2p {

class TlsWire {
 public:
  /// The bytes of one system call in bulk mode. Each direction has a buffer of this size.
  static constexpr std::size_t batch_bytes = std::size_t{256} << 10;

  explicit TlsWire(const StreamSocket& plain) noexcept : fd_(plain.fd()), memory_(plain.memory()) {}
  TlsWire(const TlsWire&) = delete;
  TlsWire& operator=(const TlsWire&) = delete;
  ~TlsWire() = default;

  [[nodiscard]] BIO* make_bio();
  /// These two have the results of recv(2) and send(2).
  [[nodiscard]] std::ptrdiff_t read(std::span<char> room);
  [[nodiscard]] std::ptrdiff_t write(std::string_view bytes);

  void begin_bulk();
  void end_bulk() noexcept;
  [[nodiscard]] bool is_bulk() const noexcept { return input_ != nullptr; }
  [[nodiscard]] bool has_input() const noexcept { return !unread_.empty(); }
  /// While this is on, `write` only collects the bytes for `send_collected`.
  void set_collecting(bool is_collecting) noexcept { is_collecting_ = is_collecting; }
  /// False, with errno, unless all has been sent. Until then `write` fails with EAGAIN.
  [[nodiscard]] bool send_collected();

 private:
  [[nodiscard]] std::ptrdiff_t receive(std::span<char> room);
  [[nodiscard]] std::ptrdiff_t send(std::string_view bytes);

  const int fd_;
  MemorySocket* const memory_;
  std::unique_ptr<char[]> input_;
  std::string_view unread_;  // of `input_`
  std::string collected_;
  std::size_t sent_ = 0;  // of `collected_`
  bool is_collecting_ = false;
};

}  // namespace p2p
