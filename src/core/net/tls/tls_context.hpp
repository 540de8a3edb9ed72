// TlsServer and TlsClient: certificates and rules for TLS connections. Each is made once, used for many
// connections, and replaced as a whole when a certificate changes.
//
//   StreamSocket secured = server->accept(std::move(fd));
//
// Threads: any. Connections keep what they need.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/secrets/secret.hpp"
#include "net/sockets/stream_socket.hpp"

namespace p2p {

struct TlsCertificate {
  std::string chain;   ///< PEM: the certificate, then those that issued it
  Secret private_key;  ///< PEM
};

/// A client that offers one of these protocols (ALPN) counts as one that connects by the internal name. It can then send the
/// real host name, which filters on its way may demand.
inline constexpr std::string_view node_protocol = "p2p-node/1", tunnel_protocol = "p2p-tunnel/1";

/// What a client says first, in plain text.
struct TlsHello {
  std::string server_name{};    ///< empty: that of the TlsClient
  std::string_view protocol{};  ///< empty: none
};

/// TLS 1.3 only. Clients are asked for a certificate only if they connect by the server name `internal_name`;
/// browsers would show their users a question.
class TlsServer {
 public:
  struct Settings {
    std::string internal_name;
    const TlsCertificate& internal_certificate;
    std::string client_ca;  ///< PEM; issuer of the clients' certificates
    /// For all other clients, except those that would have to reject it: they ask for a name that only the internal
    /// certificate has, or connect by address while it has none. The latter offer a protocol (ALPN) but no name. A reverse
    /// proxy may send neither and still verify a name, so it gets this one. Null: internal_certificate.
    const TlsCertificate* public_certificate = nullptr;
  };
  /// invalid_params when a certificate or key cannot be used.
  [[nodiscard]] static Result<std::shared_ptr<const TlsServer>> make(const Settings& settings);
  TlsServer(const TlsServer&) = delete;
  TlsServer& operator=(const TlsServer&) = delete;
  ~TlsServer();

  /// The handshake takes place during the first reads.
  [[nodiscard]] StreamSocket accept(StreamSocket socket) const;

 private:
  struct Impl;
  explicit TlsServer(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;  // shared with the connections
};

/// Where a client keeps a session for the next process. Anyone who can read or replace it can pose as the server for an hour.
struct TlsSessionStore {
  std::function<Secret()> load{};  ///< what is empty, damaged or outdated is ignored
  std::function<void(const Secret&)> save{};
};

class TlsClient {
 public:
  struct Settings {
    /// A name or IP address. Sent to the server, unless it is an address.
    std::string server_name;
    /// PEM; the server's certificate must be issued by one of them. Empty: by a CA that this machine trusts,
    /// unless there is a `ca_key_hash`.
    std::string ca{};
    /// Instead of `ca`, base64url(SHA-256) of a CA's public key. The server sends the CA's certificate along.
    std::string ca_key_hash{};
    /// False, for the nodes of a cluster: the certificate may have any name, and the CA's own dates do not count. Check
    /// StreamSocket::tls_peer before sending anything.
    bool checks_name = true;
    const TlsCertificate* certificate = nullptr;  ///< sent if the server asks for one
    /// Gets the last certificate that a server has sent, as PEM, during the handshake. It is not verified. Not called
    /// with a `ca_key_hash`.
    std::function<void(std::string)> on_sent_ca{};
    /// If it is set, the first connection resumes a session with a node. Not with `certificate` or `on_sent_ca`.
    TlsSessionStore sessions{};
  };
  /// invalid_params when a certificate or key cannot be used.
  [[nodiscard]] static Result<std::shared_ptr<const TlsClient>> make(const Settings& settings);
  TlsClient(const TlsClient&) = delete;
  TlsClient& operator=(const TlsClient&) = delete;
  ~TlsClient();

  /// Call StreamSocket::handshake until it is complete.
  [[nodiscard]] StreamSocket connect(StreamSocket socket, const TlsHello& hello = {}) const;

 private:
  struct Impl;
  explicit TlsClient(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;  // shared with the connections
};

using TlsServerPtr = std::shared_ptr<const TlsServer>;
using TlsClientPtr = std::shared_ptr<const TlsClient>;

}  // namespace p2p
