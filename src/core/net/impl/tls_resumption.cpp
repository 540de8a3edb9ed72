#include "net/impl/tls_resumption.hpp"

#include <ctime>
#include <new>

#include <fmt/format.h>

#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

std::string digest_of_trust(const TlsClient::Settings& settings) {
  return std::string(as_text(sha256(fmt::format("{}\n{}\n{}\n{}", settings.server_name, settings.checks_name,
                                                settings.ca_key_hash, settings.ca))));
}

std::time_t session_start(const SSL_SESSION& session) {
#if OPENSSL_VERSION_PREREQ(3, 4)
  return SSL_SESSION_get_time_ex(&session);
#else
  return SSL_SESSION_get_time(&session);
#endif
}

bool is_session_current(SSL_SESSION& session) {
  const std::chrono::seconds age(std::time(nullptr) - session_start(session));
  const X509* const certificate = SSL_SESSION_get0_peer(&session);
  return age.count() >= 0 && age < session_lifetime && certificate != nullptr &&
         X509_cmp_current_time(X509_get0_notBefore(certificate)) < 0 &&
         X509_cmp_current_time(X509_get0_notAfter(certificate)) > 0;
}

/// Follows the saved session. With a damaged key, the server would end the handshake instead of making a full one.
std::string session_checksum(std::string_view trust, std::string_view session) {
  Sha256 sum;
  sum.add(trust);
  sum.add(session);
  return std::string(as_text(sum.finish()));
}

}  // namespace

TlsResumption::TlsResumption(SSL_CTX& context, const TlsClient::Settings& settings)
    : trust_(digest_of_trust(settings)), save_(settings.sessions.save) {
  SSL_CTX_set_session_cache_mode(&context, SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
  SSL_CTX_sess_set_new_cb(&context, &on_ticket);
  const Secret saved = settings.sessions.load();
  if (saved.size() <= trust_.size()) return;
  const std::string_view session = saved.reveal().substr(0, saved.size() - trust_.size());
  if (!saved.reveal().ends_with(session_checksum(trust_, session))) return;
  const auto* bytes = reinterpret_cast<const unsigned char*>(session.data());
  saved_.reset(d2i_SSL_SESSION(nullptr, &bytes, std::ssize(session)));
}

bool TlsResumption::prepare(SSL& connection) {
  if (is_used_.exchange(true)) return false;
  SSL_set_app_data(&connection, this);
  if (saved_ != nullptr && is_session_current(*saved_)) SSL_set_session(&connection, saved_.get());
  return true;
}

int TlsResumption::on_ticket(SSL* connection, SSL_SESSION* session) try {
  const auto* const self = static_cast<const TlsResumption*>(SSL_get_app_data(connection));
  const int size = i2d_SSL_SESSION(session, nullptr);
  if (self == nullptr || size <= 0 || SSL_session_reused(connection) == 1) return 0;
  SSL_set_app_data(connection, nullptr);  // one ticket is enough
  std::string saved;
  saved.reserve(static_cast<std::size_t>(size) + self->trust_.size());  // so that no copy is left behind
  saved.resize(static_cast<std::size_t>(size));
  auto* bytes = reinterpret_cast<unsigned char*>(saved.data());
  i2d_SSL_SESSION(session, &bytes);
  saved += session_checksum(self->trust_, saved);
  self->save_(Secret(std::move(saved)));
  return 0;  // no reference is kept
} catch (const std::bad_alloc&) {
  return 0;
}

}  // namespace p2p
