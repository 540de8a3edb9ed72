// Certificates, requests and private keys as PEM text (RFC 7468).
//
// Reading is strict: one block of the expected kind, nothing before it, only white space after it, and a
// P-256 key in it. Anything else is invalid_params, with OpenSSL's reason and never with the text.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/secrets/secret.hpp"
#include "pki/impl/openssl.hpp"

namespace p2p::pki {

/// Ours have less than 2 KiB. OpenSSL copies the text several times, so a larger limit costs memory for each
/// request of a stranger.
inline constexpr std::size_t max_pem_bytes = 64 * 1024;

[[nodiscard]] Result<Owned<X509>> read_certificate_pem(std::string_view pem);
/// The signature is not verified.
[[nodiscard]] Result<Owned<X509_REQ>> read_request_pem(std::string_view pem);
[[nodiscard]] Result<Owned<EVP_PKEY>> read_private_key_pem(const Secret& pem);

[[nodiscard]] Result<std::string> to_pem(const X509& certificate);
[[nodiscard]] Result<std::string> to_pem(const X509_REQ& request);
[[nodiscard]] Result<Secret> to_pem(const EVP_PKEY& private_key);

}  // namespace p2p::pki
