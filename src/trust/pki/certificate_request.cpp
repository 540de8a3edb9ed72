#include "pki/certificate_request.hpp"

#include "pki/impl/pem.hpp"

namespace p2p {

Result<Secret> make_private_key() {
  const pki::ErrorQueue errors;
  const pki::Owned<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  if (!key) return pki::openssl_failed("private key");
  return pki::to_pem(*key);
}

Result<std::string> make_certificate_request(const Secret& private_key_pem) {
  const pki::ErrorQueue errors;
  const auto key = pki::read_private_key_pem(private_key_pem);
  if (!key) return fail(key.error());
  const pki::Owned<X509_REQ> request(X509_REQ_new());
  if (!request || X509_REQ_set_version(request.get(), X509_REQ_VERSION_1) != 1 ||
      X509_REQ_set_pubkey(request.get(), key->get()) != 1 ||
      X509_REQ_sign(request.get(), key->get(), EVP_sha256()) <= 0) {
    return pki::openssl_failed("certificate request");
  }
  return pki::to_pem(*request);
}

}  // namespace p2p
