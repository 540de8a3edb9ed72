// ClusterCa: the certificate authority of a cluster. The coordinator makes it once, keeps its certificate and
// private key, and issues with it the certificates by which nodes know one another:
//
//   auto ca = ClusterCa::create(cluster_id, clock.wall());
//   auto certificate = ca->issue(request, {cluster_id, "worker", "web2"}, {"10.0.0.6"}, clock.wall());
//
// Threads: any, after `create` or `load`.
//
// Limits: its certificate is valid for ten years; `renewed` signs a new one for the same key.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/secrets/secret.hpp"
#include "base/time/clock.hpp"
#include "pki/certificate_identity.hpp"
#include "pki/serial_number.hpp"

namespace p2p {

class ClusterCa {
 public:
  [[nodiscard]] static Result<ClusterCa> create(const std::string& cluster_id, WallTime now);
  /// From what `certificate` and `private_key` returned. invalid_params when they are damaged or do not
  /// belong together.
  [[nodiscard]] static Result<ClusterCa> load(std::string certificate_pem, Secret private_key_pem);

  /// The same authority with a certificate whose ten years begin now. Tokens, signatures and the certificates of nodes
  /// stay valid.
  [[nodiscard]] Result<ClusterCa> renewed(WallTime now) const;

  /// A certificate for the key of `next`, signed by this CA.
  [[nodiscard]] Result<std::string> cross_sign(const ClusterCa& next, WallTime now) const;

  /// A certificate for the public key in `request_pem`, whose signature is verified. Nothing else comes from
  /// the request. `hosts` are the DNS names and IP addresses by which browsers and curl reach the node.
  /// `epoch`: see serial_number.hpp.
  /// invalid_params when one of these is invalid; unavailable when the CA itself has expired.
  [[nodiscard]] Result<std::string> issue(std::string_view request_pem, const CertificateIdentity& identity,
                                          const std::vector<std::string>& hosts, WallTime now,
                                          std::uint64_t epoch = 0, CallRight right = CallRight::calls) const;

  /// A signature of `text`, which everyone with the CA's certificate can verify (verify_ca_signature).
  [[nodiscard]] Result<std::string> sign(std::string_view text) const;

  [[nodiscard]] ClusterCa clone() const { return {certificate_, private_key_.clone(), key_hash_}; }

  [[nodiscard]] const std::string& certificate() const noexcept { return certificate_; }  ///< PEM
  [[nodiscard]] const Secret& private_key() const noexcept { return private_key_; }       ///< PEM
  /// `public_key_hash` of the certificate, for tokens.
  [[nodiscard]] const std::string& key_hash() const noexcept { return key_hash_; }

 private:
  ClusterCa(std::string certificate, Secret private_key, std::string key_hash)
      : certificate_(std::move(certificate)),
        private_key_(std::move(private_key)),
        key_hash_(std::move(key_hash)) {}

  std::string certificate_;
  Secret private_key_;
  std::string key_hash_;
};

/// unauthenticated unless a CA of the bundle (ca_bundle.hpp) has signed exactly this text; invalid_params for a damaged certificate.
[[nodiscard]] Result<void> verify_ca_signature(std::string_view bundle, std::string_view text,
                                               std::string_view signature);

/// Whether `other_pem` is an intact certificate of the same CA as `certificate_pem`: signed with its key, under its name.
[[nodiscard]] bool is_same_ca(std::string_view certificate_pem, std::string_view other_pem);

/// Whether a certificate can have this DNS name. Allows '_', which many machines have in their names. The last part is no
/// number, or a misspelt IP address would pass.
[[nodiscard]] bool is_dns_name(std::string_view text);

}  // namespace p2p
