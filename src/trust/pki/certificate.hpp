// What a node reads from its own certificate and from that of the cluster's CA. Certificates are PEM text
// with a P-256 key; anything else is invalid_params.
//
// Nothing here verifies who has signed a certificate: that is part of the TLS handshake.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/secrets/secret.hpp"
#include "base/time/clock.hpp"
#include "pki/certificate_identity.hpp"

namespace p2p {

/// A longer one lets a machine stay off for longer, and a stolen key be used for longer.
inline constexpr std::chrono::days certificate_lifetime{30};
/// Leaves twenty days in which the coordinator may be away.
inline constexpr std::chrono::days certificate_renewal_age{10};

struct CertificateInfo {
  CertificateIdentity identity;
  WallTime valid_from, valid_until;  ///< in whole seconds
  std::vector<std::string> hosts{};  ///< its DNS names and IP addresses, sorted
};

/// The dates of the CA's certificate.
struct CaValidity {
  WallTime from, until;

  /// Whether the certificate has to be signed again: it is not valid yet, or a node's certificate would outlive it.
  [[nodiscard]] bool is_renewal_due(WallTime now) const {
    return now < from || now + certificate_lifetime >= until;
  }
};

/// Reads the certificate of a node.
[[nodiscard]] Result<CertificateInfo> read_certificate(std::string_view pem);

[[nodiscard]] Result<CaValidity> read_ca_validity(std::string_view pem);

/// Also true before the certificate is valid: it was issued under a clock that was ahead.
[[nodiscard]] bool is_renewal_due(const CertificateInfo& certificate, WallTime now);

/// An error unless the certificate was issued for this key.
[[nodiscard]] Result<void> check_key_matches(const Secret& key_pem, std::string_view certificate_pem);

/// base64url of the SHA-256 of the public key (SubjectPublicKeyInfo in DER): 43 characters. Tokens pin the
/// cluster's CA by it.
[[nodiscard]] Result<std::string> public_key_hash(std::string_view certificate_pem);

}  // namespace p2p
