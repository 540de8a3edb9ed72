#pragma once

#include <openssl/crypto.h>

namespace p2p {

/// Keeps OpenSSL from freeing its tables one by one when the process exits. Call it before any other use of OpenSSL.
inline void skip_openssl_cleanup() { (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr); }

/// Keeps OpenSSL from registering all ciphers for EVP_get_cipherbyname, which TLS does not need. Call it before any other use of ciphers.
inline void skip_openssl_cipher_names() {
  (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ADD_ALL_CIPHERS, nullptr);
}

}  // namespace p2p
