// For tests of TLS: a CA and certificates that it issues.
#pragma once

#include <string>

#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/secrets/digest.hpp"
#include "net/impl/tls_session.hpp"
#include "net/tls/tls_context.hpp"

namespace p2p::test {

struct Validity {
  long from = -3600, until = 3600;  // seconds from now
};

class TestCa {
 public:
  TestCa() : key_(EVP_EC_gen("P-256")), certificate_(sign("CA", "", *key_, {-3600, 3600}, nullptr)) {}

  /// `names`: "DNS:cache.example,URI:p2p://c/worker/a"
  [[nodiscard]] TlsCertificate issue(const std::string& names, Validity validity = {}) const {
    const OpenSslPtr<EVP_PKEY> key(EVP_EC_gen("P-256"));
    const OpenSslPtr<BIO> out(BIO_new(BIO_s_mem()));
    PEM_write_bio_PrivateKey(out.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
    return {pem(*sign("node", names, *key, validity, certificate_.get())) + certificate(),
            Secret(text(*out))};
  }
  [[nodiscard]] std::string certificate() const { return pem(*certificate_); }
  [[nodiscard]] std::string key_hash() const {
    unsigned char* der = nullptr;
    const int size = i2d_PUBKEY(key_.get(), &der);
    const std::string bytes(reinterpret_cast<const char*>(der), static_cast<std::size_t>(size));
    OPENSSL_free(der);
    return base64url(as_text(sha256(bytes)));
  }

 private:
  static std::string text(BIO& bio) {
    char* bytes = nullptr;
    const long size = BIO_get_mem_data(&bio, &bytes);
    return {bytes, static_cast<std::size_t>(size)};
  }
  static std::string pem(X509& certificate) {
    const OpenSslPtr<BIO> out(BIO_new(BIO_s_mem()));
    PEM_write_bio_X509(out.get(), &certificate);
    return text(*out);
  }
  OpenSslPtr<X509> sign(const char* subject, const std::string& names, EVP_PKEY& key, Validity validity,
                        X509* issuer) const {
    static long serial = 0;
    OpenSslPtr<X509> made(X509_new());
    X509* const x = made.get();
    X509_set_version(x, X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(x), ++serial);
    X509_gmtime_adj(X509_getm_notBefore(x), validity.from);
    X509_gmtime_adj(X509_getm_notAfter(x), validity.until);
    X509_set_pubkey(x, &key);
    X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_ASC,
                               reinterpret_cast<const unsigned char*>(subject), -1, -1, 0);
    X509_set_issuer_name(x, X509_get_subject_name(issuer == nullptr ? x : issuer));
    const auto extend = [x](int kind, const std::string& value) {
      X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, nullptr, kind, value.c_str());
      X509_add_ext(x, extension, -1);
      X509_EXTENSION_free(extension);
    };
    if (issuer == nullptr) extend(NID_basic_constraints, "critical,CA:TRUE");
    if (!names.empty()) extend(NID_subject_alt_name, names);
    X509_sign(x, key_.get(), EVP_sha256());
    return made;
  }

  OpenSslPtr<EVP_PKEY> key_;
  OpenSslPtr<X509> certificate_;
};

}  // namespace p2p::test
