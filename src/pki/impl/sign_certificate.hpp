// Makes and signs certificates: that of a CA, and those that it issues.
#pragma once

#include <chrono>
#include <span>
#include <string>

#include "base/clock.hpp"
#include "base/result.hpp"
#include "pki/impl/openssl.hpp"

namespace p2p::pki {

/// The certificates of nodes are valid from this long before they are made, for machines whose clocks are behind. That
/// of a CA is valid from 1970 on, so that it does not matter whether the clock was ahead.
inline constexpr std::chrono::minutes clock_tolerance{5};

struct CertificateContent {
  /// An extension in OpenSSL's notation: {NID_key_usage, "critical,digitalSignature"}.
  struct Extension {
    int nid;
    const char* value;
  };

  std::string common_name;  ///< for people, at most 64 characters
  EVP_PKEY* public_key = nullptr;
  std::chrono::seconds lifetime{};
  std::span<const Extension> extensions;
  GENERAL_NAMES* alternative_names = nullptr;  ///< may be null
};

/// The certificate as PEM text. `issuer` is the certificate of the CA, null for a CA's own; `issuer_key` is
/// the CA's private key.
[[nodiscard]] Result<std::string> sign_certificate(const CertificateContent& content, X509* issuer,
                                                   EVP_PKEY* issuer_key, WallTime now);

}  // namespace p2p::pki
