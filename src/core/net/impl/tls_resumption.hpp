// TlsResumption: lets the first connection of a TlsClient resume the session of an earlier process, and saves a new session.
//
// A resumed handshake exchanges new keys, but no certificates. So a session is offered only while the client trusts the same CA
// and the server's certificate is valid. Nothing is sent as early data.
//
// Threads: any. Lifetime: it outlives the context's connections.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <string>
#include <string_view>

#include "net/impl/tls_session.hpp"
#include "net/tls/tls_context.hpp"

namespace p2p {

/// Only clients that offer this protocol (ALPN) get tickets, or can use them.
inline constexpr std::string_view resumption_protocol = "p2p-resume/1";
/// From the full handshake; resuming does not extend it.
inline constexpr std::chrono::seconds session_lifetime{3600};

class TlsResumption {
 public:
  TlsResumption(SSL_CTX& context, const TlsClient::Settings& settings);
  TlsResumption(const TlsResumption&) = delete;
  TlsResumption& operator=(const TlsResumption&) = delete;
  ~TlsResumption() = default;

  [[nodiscard]] bool has_session() const noexcept { return saved_ != nullptr; }
  /// False for all connections but the first, since they may lead to other servers.
  [[nodiscard]] bool prepare(SSL& connection);

 private:
  static int on_ticket(SSL* connection, SSL_SESSION* session);

  const std::string trust_;  // a digest of the rules by which the server was verified
  const std::function<void(const Secret&)> save_;
  OpenSslPtr<SSL_SESSION> saved_;
  std::atomic<bool> is_used_ = false;
};

}  // namespace p2p
