#include "pki/ca_bundle.hpp"

#include <algorithm>

#include "pki/certificate.hpp"
#include "pki/impl/pem.hpp"

namespace p2p {

std::vector<std::string> split_certificates(std::string_view bundle) {
  constexpr std::string_view begin = "-----BEGIN CERTIFICATE-----";
  std::vector<std::string> all;
  do {
    bundle.remove_prefix(all.emplace_back(bundle.substr(0, bundle.find(begin, 1))).size());
  } while (!bundle.empty());
  return all;
}

std::vector<std::string> ca_key_hashes(std::string_view bundle) {
  std::vector<std::string> hashes;
  for (const std::string& certificate : split_certificates(bundle)) {
    Result<std::string> hash = public_key_hash(certificate);
    if (!hash) return {};
    if (hashes.empty() || hashes.back() != *hash) hashes.push_back(*std::move(hash));
  }
  return hashes;
}

bool has_ca_key(std::string_view bundle, std::string_view key_hash) {
  return std::ranges::count(ca_key_hashes(bundle), key_hash) > 0;
}

bool is_later_bundle(std::string_view offered, std::string_view current, std::string_view retired) {
  const std::vector<std::string> next = ca_key_hashes(offered), own = ca_key_hashes(current),
                                 past = ca_key_hashes(retired);
  if (next.empty() || own.empty() || next == own || std::ranges::find_first_of(next, past) != next.end())
    return false;
  return next.back() == own.back() ? next.size() < own.size() : std::ranges::count(own, next.back()) == 0;
}

std::string issuer_in(std::string_view bundle, std::string_view certificate_pem) {
  const pki::ErrorQueue errors;
  const auto certificate = pki::read_certificate_pem(certificate_pem);
  for (const std::string& each : split_certificates(bundle))
    if (const auto ca = pki::read_certificate_pem(each);
        ca && certificate && X509_verify(certificate->get(), X509_get0_pubkey(ca->get())) == 1)
      return public_key_hash(each).value_or("");
  return {};
}

}  // namespace p2p
