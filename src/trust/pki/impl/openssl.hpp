// Owners of OpenSSL's objects, and its errors.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <openssl/bio.h>
#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p::pki {

struct FreeObject {
  void operator()(ASN1_STRING* object) const noexcept { ASN1_STRING_free(object); }
  void operator()(BIGNUM* object) const noexcept { BN_free(object); }
  void operator()(BIO* object) const noexcept { BIO_free(object); }
  void operator()(EVP_MD_CTX* object) const noexcept { EVP_MD_CTX_free(object); }
  void operator()(EVP_PKEY* object) const noexcept { EVP_PKEY_free(object); }
  void operator()(EVP_PKEY_CTX* object) const noexcept { EVP_PKEY_CTX_free(object); }
  void operator()(GENERAL_NAME* object) const noexcept { GENERAL_NAME_free(object); }
  void operator()(GENERAL_NAMES* object) const noexcept { GENERAL_NAMES_free(object); }
  void operator()(PKCS8_PRIV_KEY_INFO* object) const noexcept { PKCS8_PRIV_KEY_INFO_free(object); }
  void operator()(X509* object) const noexcept { X509_free(object); }
  void operator()(X509_EXTENSION* object) const noexcept { X509_EXTENSION_free(object); }
  void operator()(X509_REQ* object) const noexcept { X509_REQ_free(object); }
};
template <class T>
using Owned = std::unique_ptr<T, FreeObject>;

/// OpenSSL collects the errors of each thread in a queue. Every public function of this folder that uses it
/// has one of these: the queue is empty at its start, so that the first error is its own, and at its end,
/// since TLS code takes any error in the queue for that of its connection.
class ErrorQueue {
 public:
  ErrorQueue() { ERR_clear_error(); }
  ErrorQueue(const ErrorQueue&) = delete;
  ErrorQueue& operator=(const ErrorQueue&) = delete;
  ~ErrorQueue() { ERR_clear_error(); }
};

/// The first error in the queue, which caused the others: "wrong tag". `otherwise` when there is none.
[[nodiscard]] std::string first_openssl_error(std::string_view otherwise);

struct Validity {
  WallTime from, until;  ///< in whole seconds
};
/// invalid_params when a date is malformed.
[[nodiscard]] Result<Validity> validity_of(const X509& certificate);

/// For what fails only when OpenSSL has no memory, no random bytes or no algorithms.
[[nodiscard]] std::unexpected<Error> openssl_failed(std::string_view what);

}  // namespace p2p::pki
