// The TLS part of a StreamSocket: one OpenSSL session on its socket.
#pragma once

#include <memory>
#include <new>
#include <optional>
#include <string>

#include <openssl/ssl.h>

#include "net/impl/tls_wire.hpp"
#include "net/sockets/stream_socket.hpp"

namespace p2p {

struct OpenSslDeleter {
  void operator()(SSL_CTX* context) const noexcept { SSL_CTX_free(context); }
  void operator()(SSL* session) const noexcept { SSL_free(session); }
  void operator()(SSL_SESSION* session) const noexcept { SSL_SESSION_free(session); }
  void operator()(X509* certificate) const noexcept { X509_free(certificate); }
  void operator()(EVP_PKEY* key) const noexcept { EVP_PKEY_free(key); }
  void operator()(BIO* bio) const noexcept { BIO_free(bio); }
};
template <class T>
using OpenSslPtr = std::unique_ptr<T, OpenSslDeleter>;

/// The first error in OpenSSL's queue, which is the cause of the others, or `otherwise`.
[[nodiscard]] std::string openssl_reason(std::string_view otherwise);

class StreamSocket::Tls {
 public:
  /// `plain` stays open as long as this. `settings`: kept alive for the session's callbacks.
  Tls(OpenSslPtr<SSL> session, const StreamSocket& plain, std::shared_ptr<const void> settings);
  Tls(const Tls&) = delete;
  Tls& operator=(const Tls&) = delete;
  ~Tls() { close(); }

  [[nodiscard]] std::ptrdiff_t read(std::span<char> room);
  [[nodiscard]] std::ptrdiff_t write(std::string_view bytes);
  [[nodiscard]] int handshake();
  void begin_bulk() { wire_.begin_bulk(); }
  void end_bulk() noexcept { wire_.end_bulk(); }
  /// Tells the other end that nothing more follows.
  void close() noexcept;
  void close_silently() noexcept { is_usable_ = false; }

  [[nodiscard]] bool has_buffered_input() const noexcept {
    return !is_drained_ && (wire_.has_input() || SSL_has_pending(session_.get()) == 1);
  }
  [[nodiscard]] bool is_handshaking() const noexcept { return SSL_is_init_finished(session_.get()) == 0; }
  [[nodiscard]] bool waits_for_output() const noexcept { return waits_for_output_; }
  [[nodiscard]] const TlsPeer* peer();
  [[nodiscard]] const std::string& error() const noexcept { return error_; }
  [[nodiscard]] bool has_date_error() const noexcept;

 private:
  [[nodiscard]] int fail(int result);
  [[nodiscard]] std::ptrdiff_t write_record(std::string_view bytes);
  [[nodiscard]] bool encrypt_batch(std::string_view bytes);

  std::shared_ptr<const void> settings_;
  TlsWire wire_;
  OpenSslPtr<SSL> session_;
  std::size_t batched_ = 0;  // bytes that are encrypted, but not reported as written yet
  std::optional<TlsPeer> peer_;
  std::string error_;
  bool is_usable_ = true;    // no fatal error has occurred
  bool is_drained_ = false;  // the input that is buffered is the part of a record
  bool waits_for_output_ = false, has_written_ = false;
};

}  // namespace p2p
