// What a node makes before it joins: its private key, which never leaves the machine, and the request with
// which the coordinator issues a certificate for it (ClusterCa::issue).
#pragma once

#include <string>

#include "base/result.hpp"
#include "base/secrets/secret.hpp"

namespace p2p {

/// A new P-256 key as PEM text (PKCS #8, not encrypted).
[[nodiscard]] Result<Secret> make_private_key();

/// A request (PKCS #10, PEM) that holds the key's public half and is signed with the private one. It names
/// nobody: the coordinator decides on the name.
[[nodiscard]] Result<std::string> make_certificate_request(const Secret& private_key_pem);

}  // namespace p2p
