#include "pki/public_certificate.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>

#include "base/text/lower_case.hpp"
#include "pki/impl/pem.hpp"

namespace p2p {
namespace {

using pki::Owned;

constexpr std::size_t max_shown_names = 3;

std::unexpected<Error> refuse_file(const PemFile& file, std::string_view reason) {
  return fail(Errc::invalid_params, fmt::format("{}: {}", file.path, reason));
}

/// Lines as OpenSSL expects them, whatever editor or shell has saved the file. Without bytes that PEM does not
/// have, a byte order mark is gone and UTF-16 is ASCII.
Secret clean_pem(std::string_view text) {
  std::string clean;
  clean.reserve(text.size());
  for (char c : text) {
    if (c == '\r') c = '\n';
    const bool is_in_line = !clean.empty() && clean.back() != '\n';
    const bool is_space = c == ' ' || c == '\t' || c == '\n';
    const bool is_ascii = static_cast<unsigned char>(c) - 1U < 0x7f;
    if (is_ascii && (is_in_line || !is_space)) clean += c;
  }
  return Secret(std::move(clean));
}

/// Why a file has no PEM of the expected kind, `expected`, and how to get it.
std::string explain_other_content(const PemFile& file, std::string_view pem, std::string_view expected) {
  const std::string_view bytes = file.content.reveal();
  if (bytes.empty()) return "is empty";
  if (bytes.front() == '\x30') {  // every DER file begins so
    const auto* at = reinterpret_cast<const unsigned char*>(bytes.data());
    PKCS12* const bundle = d2i_PKCS12(nullptr, &at, static_cast<long>(bytes.size()));
    PKCS12_free(bundle);
    if (bundle != nullptr)
      return "is PKCS #12, not PEM; convert it: openssl pkcs12 -nodes -in FILE -out NEW, and use NEW for "
             "both "
             "tls.cert and tls.key";
    return fmt::format("is DER, not PEM; convert it: openssl {} -inform der -in FILE -out NEW",
                       expected == "certificate" ? "x509" : "pkey");
  }
  if (pem.contains("BEGIN PKCS7"))
    return "is PKCS #7; convert it: openssl pkcs7 -print_certs -in FILE -out NEW";
  if (pem.contains("PRIVATE KEY-----") || pem.contains("BEGIN CERTIFICATE-----"))
    return fmt::format("has no {}; are tls.cert and tls.key swapped?", expected);
  return fmt::format("has no {} in PEM format; check that tls.cert and tls.key name the right files",
                     expected);
}

Owned<BIO> open_pem(std::string_view pem) {
  return Owned<BIO>(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
}

/// Instead of OpenSSL's default, which asks for the password on the terminal.
int no_pem_password(char* /*room*/, int /*size*/, int /*writing*/, void* /*data*/) { return 0; }

Result<std::vector<Owned<X509>>> read_chain(const PemFile& file) {
  const Secret pem = clean_pem(file.content.reveal());
  const Owned<BIO> text = open_pem(pem.reveal());
  std::vector<Owned<X509>> all;
  while (X509* const next = PEM_read_bio_X509(text.get(), nullptr, &no_pem_password, nullptr))
    all.emplace_back(next);
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)  // that is the end of the text
    return refuse_file(file, fmt::format("certificate {} in it is damaged ({}); copy the file again",
                                         all.size() + 1, pki::first_openssl_error("no reason given")));
  if (all.empty()) return refuse_file(file, explain_other_content(file, pem.reveal(), "certificate"));
  ERR_clear_error();
  return all;
}

Result<Owned<EVP_PKEY>> read_key(const PemFile& file) {
  const Secret pem = clean_pem(file.content.reveal());
  Owned<EVP_PKEY> key(
      PEM_read_bio_PrivateKey(open_pem(pem.reveal()).get(), nullptr, &no_pem_password, nullptr));
  if (key) return key;
  if (pem.reveal().contains("ENCRYPTED"))
    return refuse_file(file,
                       "the key has a password, which cannot be entered when the node starts; remove it: "
                       "openssl pkey -in FILE -out NEW");
  if (pem.reveal().contains("PRIVATE KEY-----"))
    return refuse_file(file, fmt::format("the key is damaged ({}); copy the file again",
                                         pki::first_openssl_error("no reason given")));
  return refuse_file(file, explain_other_content(file, pem.reveal(), "private key"));
}

std::vector<std::string> dns_names_of(const X509& certificate) {
  const Owned<GENERAL_NAMES> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::string> all;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_DNS) continue;
    const ASN1_STRING* const value = name->d.dNSName;
    all.push_back(lower_case(std::string_view(reinterpret_cast<const char*>(ASN1_STRING_get0_data(value)),
                                              static_cast<std::size_t>(ASN1_STRING_length(value)))));
  }
  return all;
}

/// "admin.example, www.example"
std::string first_names_text(const std::vector<std::string>& names) {
  std::string text;
  for (std::size_t i = 0; i < std::min(names.size(), max_shown_names); ++i)
    text += (i == 0 ? "" : ", ") + names[i];
  return names.size() > max_shown_names ? text + ", …" : text;
}

Result<void> check_pair(const std::vector<Owned<X509>>& chain, EVP_PKEY* key, const PemFile& chain_file,
                        const PemFile& key_file) {
  const auto own = std::ranges::find_if(
      chain, [key](const Owned<X509>& one) { return X509_check_private_key(one.get(), key) == 1; });
  if (own == chain.begin()) return {};
  if (own == chain.end())
    return refuse_file(key_file, fmt::format("the key does not belong to the certificate in {}; use the key "
                                             "for which that certificate was issued",
                                             chain_file.path));
  return refuse_file(
      chain_file,
      fmt::format(
          "wrong order: the node's certificate is number {} in it; put it first, followed by its issuers",
          own - chain.begin() + 1));
}

}  // namespace

bool covers_host(const std::vector<std::string>& dns_names, std::string_view host) {
  const std::string wildcard = '*' + std::string(host.substr(std::min(host.find('.'), host.size())));
  return std::ranges::any_of(dns_names,
                             [&](const std::string& name) { return name == host || name == wildcard; });
}

std::string covered_host(const std::vector<std::string>& dns_names,
                         const std::vector<std::string>& own_names) {
  // Several coordinators may share a certificate that names them all.
  for (const std::string& own : own_names) {
    if (covers_host(dns_names, own)) return own;
    for (const std::string& name : dns_names)
      if (name.starts_with(own + '.')) return name;
  }
  const auto plain = std::ranges::find_if(
      dns_names, [](const std::string& name) { return name != "localhost" && !name.contains('*'); });
  return plain == dns_names.end() ? "" : *plain;
}

Result<PublicCertificate> read_public_certificate(const PemFile& chain, const PemFile& key, WallTime now) {
  const pki::ErrorQueue errors;
  const auto certificates = read_chain(chain);
  if (!certificates) return fail(certificates.error());
  const auto private_key = read_key(key);
  if (!private_key) return fail(private_key.error());
  if (auto fits = check_pair(*certificates, private_key->get(), chain, key); !fits) return fail(fits.error());
  const auto validity = pki::validity_of(*certificates->front());
  if (!validity) return refuse_file(chain, "the certificate has invalid dates; replace it");
  if (validity->until <= now)
    return refuse_file(chain,
                       fmt::format("the certificate expired at {}; renew it", rfc3339(validity->until)));
  if (validity->from > now)
    return refuse_file(chain, fmt::format("the certificate is not valid until {}, and this machine's clock "
                                          "says {}; check the clock: timedatectl",
                                          rfc3339(validity->from), rfc3339(now)));
  const std::vector<std::string> names = dns_names_of(*certificates->front());
  PublicCertificate read{
      {}, clean_pem(key.content.reveal()), first_names_text(names), validity->from, validity->until, names};
  for (const Owned<X509>& one : *certificates) {
    Result<std::string> pem = pki::to_pem(*one);
    if (!pem) return fail(std::move(pem.error()));
    read.chain += *pem;
  }
  return read;
}

}  // namespace p2p
