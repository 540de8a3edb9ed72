#include "pki/impl/sign_certificate.hpp"

#include <vector>

#include <openssl/rand.h>

#include "pki/impl/pem.hpp"
#include "pki/serial_number.hpp"

namespace p2p::pki {
namespace {

bool set_serial(X509* certificate, const CertificateContent& content) {
  const std::string prefix = serial_prefix(content.epoch, content.right);
  std::vector<unsigned char> bytes(prefix.begin(), prefix.end());
  bytes.resize(prefix.size() + serial_random_bytes);
  return RAND_bytes(&bytes[prefix.size()], serial_random_bytes) == 1 &&
         ASN1_STRING_set(X509_get_serialNumber(certificate), bytes.data(), static_cast<int>(bytes.size())) ==
             1;
}

bool set_dates(X509* certificate, WallTime from, WallTime until) {
  const auto seconds = [](WallTime time) { return std::chrono::system_clock::to_time_t(time); };
  return ASN1_TIME_set(X509_getm_notBefore(certificate), seconds(from)) != nullptr &&
         ASN1_TIME_set(X509_getm_notAfter(certificate), seconds(until)) != nullptr;
}

bool set_names(X509* certificate, const std::string& common_name, X509* issuer) {
  X509_NAME* const subject = X509_get_subject_name(certificate);
  return X509_NAME_add_entry_by_NID(subject, NID_commonName, MBSTRING_UTF8,
                                    reinterpret_cast<const unsigned char*>(common_name.data()),
                                    static_cast<int>(common_name.size()), -1, 0) == 1 &&
         X509_set_issuer_name(certificate, issuer == nullptr ? subject : X509_get_subject_name(issuer)) == 1;
}

bool add_extensions(X509* certificate, const CertificateContent& content, X509* issuer) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer == nullptr ? certificate : issuer, certificate, nullptr, nullptr, 0);
  for (const auto& [nid, value] : content.extensions) {
    const Owned<X509_EXTENSION> extension(X509V3_EXT_conf_nid(nullptr, &context, nid, value));
    if (!extension || X509_add_ext(certificate, extension.get(), -1) != 1) return false;
  }
  return content.alternative_names == nullptr ||
         X509_add1_ext_i2d(certificate, NID_subject_alt_name, content.alternative_names, 0,
                           X509V3_ADD_DEFAULT) == 1;
}

}  // namespace

Result<std::string> sign_certificate(const CertificateContent& content, X509* issuer, EVP_PKEY* issuer_key,
                                     WallTime now) {
  const Owned<X509> certificate(X509_new());
  X509* const made = certificate.get();
  if (made == nullptr || X509_set_version(made, X509_VERSION_3) != 1 || !set_serial(made, content) ||
      !set_dates(made, content.is_valid_from_1970 ? WallTime() : now - clock_tolerance,
                 now + content.lifetime) ||
      !set_names(made, content.common_name, issuer) || X509_set_pubkey(made, content.public_key) != 1 ||
      !add_extensions(made, content, issuer) || X509_sign(made, issuer_key, EVP_sha256()) <= 0) {
    return openssl_failed("certificate");
  }
  return to_pem(*made);
}

}  // namespace p2p::pki
