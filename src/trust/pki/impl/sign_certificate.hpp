// Makes and signs certificates: that of a CA, and those that it issues.
#pragma once

#include <chrono>
#include <cstdint>
#include <span>
#include <string>

#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "pki/impl/openssl.hpp"
#include "pki/serial_number.hpp"

namespace p2p::pki {

/// Certificates are valid from this long before they are made, for machines whose clocks are behind.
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
  std::uint64_t epoch = 0;                     ///< for the serial number
  CallRight right = CallRight::calls;          ///< likewise
  bool is_valid_from_1970 = false;             ///< so that it does not matter whether the clock was ahead
};

/// The certificate as PEM text. `issuer` is the certificate of the CA, null for a CA's own; `issuer_key` is
/// the CA's private key.
[[nodiscard]] Result<std::string> sign_certificate(const CertificateContent& content, X509* issuer,
                                                   EVP_PKEY* issuer_key, WallTime now);

}  // namespace p2p::pki
