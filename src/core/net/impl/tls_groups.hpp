// The order in which a TLS client offers its groups for the key exchange.
#pragma once

#include <openssl/ssl.h>

namespace p2p {

/// Moves X25519 to the front if the system's configuration lists it: P-384 takes several milliseconds longer at each end. No group
/// is added or removed. Nothing changes in FIPS mode, or if the list has a post-quantum group.
void prefer_x25519(SSL_CTX& client);

}  // namespace p2p
