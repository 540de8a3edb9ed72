// The names in a certificate (subjectAltName, RFC 5280, section 4.2.1.6): first the URI, by which nodes know
// one another, then the hosts, for browsers and curl.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "pki/certificate_identity.hpp"
#include "pki/impl/openssl.hpp"

namespace p2p::pki {

/// Every TLS handshake sends them all.
inline constexpr std::size_t max_hosts = 64;

/// invalid_params when one of `hosts` is neither an IP address nor a DNS name.
[[nodiscard]] Result<Owned<GENERAL_NAMES>> alternative_names(const CertificateIdentity& identity,
                                                             const std::vector<std::string>& hosts);

}  // namespace p2p::pki
