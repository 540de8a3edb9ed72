#include "pki/certificate.hpp"

#include <algorithm>

#include "base/endpoint.hpp"
#include "base/secrets/digest.hpp"
#include "pki/impl/pem.hpp"

namespace p2p {
namespace {

/// The bytes of the alternative names of one type: GEN_URI, GEN_DNS or GEN_IPADD.
std::vector<std::string> names_in(const X509& certificate, int type) {
  const pki::Owned<GENERAL_NAMES> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::string> found;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int its_type = 0;
    const void* const value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &its_type);
    if (its_type != type) continue;
    const auto* const text = static_cast<const ASN1_STRING*>(value);
    found.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                       static_cast<std::size_t>(ASN1_STRING_length(text)));
  }
  return found;
}

/// The URI among the alternative names; empty when there is none, or more than one.
std::string uri_in(const X509& certificate) {
  const std::vector<std::string> uris = names_in(certificate, GEN_URI);
  return uris.size() == 1 ? uris.front() : std::string();
}

std::vector<std::string> hosts_in(const X509& certificate) {
  std::vector<std::string> hosts = names_in(certificate, GEN_DNS);
  for (const std::string& bytes : names_in(certificate, GEN_IPADD)) {
    Endpoint address;
    address.v6 = bytes.size() == address.address.size();
    if (!address.v6 && bytes.size() != 4) continue;
    std::ranges::copy(bytes, address.address.begin());
    hosts.push_back(address.address_text());
  }
  std::ranges::sort(hosts);
  return hosts;
}

}  // namespace

Result<CertificateInfo> read_certificate(std::string_view pem) {
  const pki::ErrorQueue errors;
  const auto certificate = pki::read_certificate_pem(pem);
  if (!certificate) return fail(certificate.error());
  auto identity = CertificateIdentity::parse(uri_in(**certificate));
  if (!identity) return fail(std::move(identity.error()));
  const auto validity = pki::validity_of(**certificate);
  if (!validity) return fail(validity.error());
  return CertificateInfo{*std::move(identity), validity->from, validity->until, hosts_in(**certificate)};
}

Result<CaValidity> read_ca_validity(std::string_view pem) {
  const pki::ErrorQueue errors;
  const auto certificate = pki::read_certificate_pem(pem);
  if (!certificate) return fail(certificate.error());
  const auto validity = pki::validity_of(**certificate);
  if (!validity) return fail(validity.error());
  return CaValidity{validity->from, validity->until};
}

bool is_renewal_due(const CertificateInfo& certificate, WallTime now) {
  return now < certificate.valid_from || now >= certificate.valid_from + certificate_renewal_age;
}

Result<void> check_key_matches(const Secret& key_pem, std::string_view certificate_pem) {
  const pki::ErrorQueue errors;
  const auto key = pki::read_private_key_pem(key_pem);
  if (!key) return fail(key.error());
  const auto certificate = pki::read_certificate_pem(certificate_pem);
  if (!certificate) return fail(certificate.error());
  if (X509_check_private_key(certificate->get(), key->get()) == 1) return {};
  return fail(Errc::invalid_params,
              "private key: does not belong to the certificate; restore both from the same backup, or join "
              "the cluster again");
}

Result<std::string> public_key_hash(std::string_view certificate_pem) {
  const pki::ErrorQueue errors;
  const auto certificate = pki::read_certificate_pem(certificate_pem);
  if (!certificate) return fail(certificate.error());
  const X509_PUBKEY* const key = X509_get_X509_PUBKEY(certificate->get());
  std::string bytes(static_cast<std::size_t>(std::max(i2d_X509_PUBKEY(key, nullptr), 0)), '\0');
  auto* end = reinterpret_cast<unsigned char*>(bytes.data());
  if (bytes.empty() || i2d_X509_PUBKEY(key, &end) <= 0) return pki::openssl_failed("hash of a public key");
  return base64url(as_text(sha256(bytes)));
}

}  // namespace p2p
