// The CAs that a node trusts, as one PEM text. Usually that is one certificate. While the CA is being replaced, the old one is
// followed by two for the new key: one that the old CA has signed, and the new CA's own.
//
// Nodes send all of them after their own certificate. So a client that knows only the old CA accepts the certificates of the
// new one too. docs/adr/0040-replacing-the-ca.md has the reasons.
//
// Threads: any. No I/O.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace p2p {

/// A rotation that is begun again adds two more.
inline constexpr std::size_t max_ca_certificates = 9;

/// The certificates of a bundle. It has at least one element, so that reading it reports a text without any.
[[nodiscard]] std::vector<std::string> split_certificates(std::string_view bundle);

/// `public_key_hash` of each CA in the bundle, the oldest first; empty when it is damaged.
[[nodiscard]] std::vector<std::string> ca_key_hashes(std::string_view bundle);
[[nodiscard]] bool has_ca_key(std::string_view bundle, std::string_view key_hash);

/// Whether `offered` belongs to a later step of a rotation than `current`. `retired`: certificates that are no longer trusted.
[[nodiscard]] bool is_later_bundle(std::string_view offered, std::string_view current,
                                   std::string_view retired = {});

/// The key hash of the CA in the bundle that has signed this certificate; empty when none has.
[[nodiscard]] std::string issuer_in(std::string_view bundle, std::string_view certificate_pem);

}  // namespace p2p
