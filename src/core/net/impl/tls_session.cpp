#include "net/impl/tls_session.hpp"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <ctime>
#include <system_error>

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <poll.h>

namespace p2p {
namespace {

bool is_temporary(int error) { return error == EAGAIN || error == EINTR; }

/// The first URI among the subject's alternative names.
std::string uri_of(const X509* certificate) {
  auto* const names =
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  std::string uri;
  for (int i = 0; uri.empty() && i < sk_GENERAL_NAME_num(names); ++i) {
    int type = 0;
    const void* const value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &type);
    if (type != GEN_URI) continue;
    const auto* const text = static_cast<const ASN1_STRING*>(value);
    uri.assign(reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
               static_cast<std::size_t>(ASN1_STRING_length(text)));
  }
  GENERAL_NAMES_free(names);
  return uri;
}

/// The ticket goes with the first response, because clients take input before their request for the end of the connection.
/// A client with a certificate gets none: it must show one that is valid each time.
void add_ticket_if_wanted(SSL* session) {
  const bool is_wanted = SSL_is_server(session) == 1 && (SSL_get_options(session) & SSL_OP_NO_TICKET) == 0;
  if (is_wanted && SSL_session_reused(session) == 0 && SSL_get0_peer_certificate(session) == nullptr)
    (void)SSL_new_session_ticket(session);
}

}  // namespace

std::string openssl_reason(std::string_view otherwise) {
  const unsigned long code = ERR_peek_error();
  const char* const reason = code == 0 ? nullptr : ERR_reason_error_string(code);
  return reason == nullptr ? std::string(otherwise) : reason;
}

StreamSocket::Tls::Tls(OpenSslPtr<SSL> session, const StreamSocket& plain,
                       std::shared_ptr<const void> settings)
    : settings_(std::move(settings)), wire_(plain), session_(std::move(session)) {
  BIO* const bio = wire_.make_bio();
  SSL_set_bio(session_.get(), bio, bio);
}

/// Sets errno for a failed operation with this result, and returns -1, or 0 at the end of the input.
int StreamSocket::Tls::fail(int result) {
  const int system_error = errno;
  waits_for_output_ = false;
  switch (SSL_get_error(session_.get(), result)) {
    case SSL_ERROR_WANT_READ:
      is_drained_ = true;
      errno = EAGAIN;
      return -1;
    case SSL_ERROR_WANT_WRITE:
      waits_for_output_ = true;
      errno = EAGAIN;
      return -1;
    case SSL_ERROR_ZERO_RETURN: return 0;
    case SSL_ERROR_SYSCALL:
      is_usable_ = false;
      if (system_error == 0 || is_temporary(system_error)) return 0;  // closed without notice
      errno = system_error;
      return -1;
    default: break;
  }
  is_usable_ = false;
  const long verified = SSL_get_verify_result(session_.get());
  error_ = verified == X509_V_OK
               ? "TLS: " + openssl_reason("the connection failed")
               : std::string(certificate_rejected) + X509_verify_cert_error_string(verified);
  errno = EPROTO;
  return -1;
}

bool StreamSocket::Tls::has_date_error() const noexcept {
  const long verified = SSL_get_verify_result(session_.get());
  return verified == X509_V_ERR_CERT_NOT_YET_VALID || verified == X509_V_ERR_CERT_HAS_EXPIRED;
}

std::ptrdiff_t StreamSocket::Tls::read(std::span<char> room) {
  is_drained_ = false;
  std::size_t total = 0;
  do {
    std::size_t count = 0;
    ERR_clear_error();
    errno = 0;
    const int result = SSL_read_ex(session_.get(), room.data() + total, room.size() - total, &count);
    if (result != 1) {
      const int why = fail(result);
      return total > 0 ? static_cast<std::ptrdiff_t>(total) : why;  // a fatal error is repeated next time
    }
    total += count;
  } while (total < room.size() && has_buffered_input());
  return static_cast<std::ptrdiff_t>(total);
}

/// A batch counts as written only when the socket has taken all of it, so that nothing waits here after a success.
std::ptrdiff_t StreamSocket::Tls::write(std::string_view bytes) {
  if (batched_ == 0 && (!wire_.is_bulk() || bytes.size() <= SSL3_RT_MAX_PLAIN_LENGTH))
    return write_record(bytes);
  if (batched_ == 0 && !encrypt_batch(bytes)) return -1;
  waits_for_output_ = !wire_.send_collected();
  if (waits_for_output_) {
    is_usable_ = is_usable_ && is_temporary(errno);
    return -1;
  }
  const std::size_t count = std::min(batched_, bytes.size());
  batched_ -= count;
  return static_cast<std::ptrdiff_t>(count);
}

/// False, with errno, when not even one record could be encrypted.
bool StreamSocket::Tls::encrypt_batch(std::string_view bytes) {
  wire_.set_collecting(true);
  while (batched_ < std::min(bytes.size(), TlsWire::batch_bytes)) {
    const std::ptrdiff_t count = write_record(bytes.substr(batched_));
    if (count < 0) break;
    batched_ += static_cast<std::size_t>(count);
  }
  wire_.set_collecting(false);
  return batched_ > 0;
}

std::ptrdiff_t StreamSocket::Tls::write_record(std::string_view bytes) {
  if (!std::exchange(has_written_, true)) add_ticket_if_wanted(session_.get());
  std::size_t count = 0;
  ERR_clear_error();
  errno = 0;
  const int result = SSL_write_ex(session_.get(), bytes.data(), bytes.size(), &count);
  if (result == 1) return static_cast<std::ptrdiff_t>(count);
  if (fail(result) < 0) return -1;
  errno = EPIPE;
  return -1;
}

int StreamSocket::Tls::handshake() {
  ERR_clear_error();
  errno = 0;
  const int result = SSL_do_handshake(session_.get());
  if (result == 1) return 1;
  if (fail(result) < 0) return -1;
  errno = ECONNRESET;
  return -1;
}

void StreamSocket::Tls::close() noexcept {
  if (!is_usable_ || is_handshaking()) return;
  is_usable_ = false;
  ERR_clear_error();
  SSL_shutdown(session_.get());
}

const TlsPeer* StreamSocket::Tls::peer() {
  if (peer_ || is_handshaking()) return peer_ ? &*peer_ : nullptr;
  peer_.emplace().is_resumed = SSL_session_reused(session_.get()) == 1;
  const X509* const certificate = SSL_get0_peer_certificate(session_.get());
  if (certificate == nullptr) return &*peer_;
  peer_->uri = uri_of(certificate);
  const ASN1_INTEGER* const serial = X509_get0_serialNumber(certificate);
  peer_->serial.assign(reinterpret_cast<const char*>(ASN1_STRING_get0_data(serial)),
                       static_cast<std::size_t>(ASN1_STRING_length(serial)));
  peer_->is_early = X509_cmp_current_time(X509_get0_notBefore(certificate)) > 0;
  peer_->is_expired = peer_->is_early || X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0;
  std::tm parts{};
  if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &parts) == 1)
    peer_->valid_until = WallTime(std::chrono::seconds(::timegm(&parts)));
  return &*peer_;
}

// ---------------------------------------------------------------- StreamSocket

void StreamSocket::FreeTls::operator()(Tls* tls) const noexcept { delete tls; }

std::ptrdiff_t StreamSocket::read_tls(std::span<char> room) { return tls_->read(room); }
std::ptrdiff_t StreamSocket::write_tls(std::string_view bytes) { return tls_->write(bytes); }
bool StreamSocket::has_buffered_tls_input() const noexcept { return tls_->has_buffered_input(); }
bool StreamSocket::tls_is_handshaking() const noexcept { return tls_->is_handshaking(); }
bool StreamSocket::tls_has_date_error() const noexcept { return tls_->has_date_error(); }
const TlsPeer* StreamSocket::read_tls_peer() const { return tls_->peer(); }
void StreamSocket::expect_bulk() {
  if (tls_ != nullptr) tls_->begin_bulk();
}
void StreamSocket::end_bulk() noexcept {
  if (tls_ != nullptr) tls_->end_bulk();
}
int StreamSocket::handshake() { return tls_->handshake(); }
bool StreamSocket::waits_for_output() const noexcept { return tls_ != nullptr && tls_->waits_for_output(); }

bool StreamSocket::is_readable() const noexcept {
  if (memory_ != nullptr) return has_buffered_input() || memory_->is_readable();
  pollfd one{.fd = fd_.get(), .events = POLLIN, .revents = 0};
  return has_buffered_input() || ::poll(&one, 1, 0) != 0;
}

std::string StreamSocket::error_text() const {
  if (errno == EPROTO && tls_ != nullptr) return tls_->error();
  std::string text = std::generic_category().message(errno);
  if (!text.empty() && text[0] >= 'A' && text[0] <= 'Z') text[0] = static_cast<char>(text[0] + ('a' - 'A'));
  return text;
}

void StreamSocket::shut_down_output() {
  if (tls_ != nullptr) tls_->close();
  if (memory_ != nullptr) return memory_->shut_down_output();
  ::shutdown(fd_.get(), SHUT_WR);
}

void StreamSocket::reset() noexcept {
  tls_.reset();  // first: it uses the socket
  memory_.reset();
  fd_.reset();
}

void StreamSocket::break_at_close() noexcept {
  if (tls_ != nullptr) tls_->close_silently();
  const ::linger at_once{1, 0};
  ::setsockopt(fd_.get(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
}

}  // namespace p2p
