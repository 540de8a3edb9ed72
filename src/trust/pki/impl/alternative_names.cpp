#include "pki/impl/alternative_names.hpp"

#include <fmt/format.h>

#include "base/endpoint.hpp"
#include "pki/cluster_ca.hpp"

namespace p2p {

bool is_dns_name(std::string_view text) {
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
  const std::string_view last_part = text.substr(text.rfind('.') + 1);
  return text.size() <= 253 && text.find_first_not_of(allowed) == text.npos && !text.starts_with('.') &&
         !text.contains("..") && last_part.find_first_not_of("0123456789") != last_part.npos;
}

namespace pki {
namespace {

/// `type` is that of the name, as GEN_DNS; `string_type` how ASN.1 stores it. False when OpenSSL fails.
bool add_name(GENERAL_NAMES* names, int type, int string_type, std::string_view bytes) {
  Owned<GENERAL_NAME> name(GENERAL_NAME_new());
  Owned<ASN1_STRING> value(ASN1_STRING_type_new(string_type));
  if (!name || !value || ASN1_STRING_set(value.get(), bytes.data(), static_cast<int>(bytes.size())) != 1)
    return false;
  GENERAL_NAME_set0_value(name.get(), type, value.release());
  if (sk_GENERAL_NAME_push(names, name.get()) <= 0) return false;
  static_cast<void>(name.release());  // `names` owns it now
  return true;
}

bool add_address(GENERAL_NAMES* names, const Endpoint& endpoint) {
  const std::string_view bytes(reinterpret_cast<const char*>(endpoint.address.data()), endpoint.v6 ? 16 : 4);
  return add_name(names, GEN_IPADD, V_ASN1_OCTET_STRING, bytes);
}

}  // namespace

Result<Owned<GENERAL_NAMES>> alternative_names(const CertificateIdentity& identity,
                                               const std::vector<std::string>& hosts) {
  if (hosts.size() > max_hosts) {
    return fail(
        Errc::invalid_params,
        fmt::format(
            "a node's certificate was not issued: it was requested for {} host names and addresses, but the "
            "limit is {}; a node asks for at most three by itself, so check what sent the request",
            hosts.size(), max_hosts));
  }
  Owned<GENERAL_NAMES> names(GENERAL_NAMES_new());
  bool is_complete = names && add_name(names.get(), GEN_URI, V_ASN1_IA5STRING, identity.uri());
  for (const std::string& host : hosts) {
    const auto address = Endpoint::parse(host, 0);
    if (!address && !is_dns_name(host)) {
      return fail(Errc::invalid_params,
                  fmt::format("certificate: '{}' is neither an IP address nor a DNS name; correct it", host));
    }
    is_complete = is_complete && (address ? add_address(names.get(), address->unmapped())
                                          : add_name(names.get(), GEN_DNS, V_ASN1_IA5STRING, host));
  }
  if (!is_complete) return openssl_failed("certificate");
  return names;
}

}  // namespace pki
}  // namespace p2p
