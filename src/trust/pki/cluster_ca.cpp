#include "pki/cluster_ca.hpp"

#include <array>
#include <chrono>
#include <ctime>

#include "pki/ca_bundle.hpp"
#include "pki/certificate.hpp"
#include "pki/certificate_request.hpp"
#include "pki/impl/alternative_names.hpp"
#include "pki/impl/pem.hpp"
#include "pki/impl/sign_certificate.hpp"

namespace p2p {
namespace {

constexpr std::chrono::days ca_lifetime{3652};  // ten years

/// It signs certificates of nodes, and none of further authorities.
constexpr auto ca_extensions =
    std::to_array<pki::CertificateContent::Extension>({{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                                                       {NID_key_usage, "critical,keyCertSign"},
                                                       {NID_subject_key_identifier, "hash"}});

/// It has the same name as its issuer, so `pathlen` does not count it, and only the last extension tells the two apart.
constexpr auto cross_extensions = std::to_array<pki::CertificateContent::Extension>(
    {ca_extensions[0], ca_extensions[1], ca_extensions[2], {NID_authority_key_identifier, "keyid:always"}});

/// Nodes are servers and clients of one another.
constexpr auto node_extensions =
    std::to_array<pki::CertificateContent::Extension>({{NID_basic_constraints, "critical,CA:FALSE"},
                                                       {NID_key_usage, "critical,digitalSignature"},
                                                       {NID_ext_key_usage, "serverAuth,clientAuth"},
                                                       {NID_subject_key_identifier, "hash"},
                                                       {NID_authority_key_identifier, "keyid"}});

/// Precedes each signed text, so that no text can pass for a certificate.
constexpr std::string_view signed_prefix = "p2p_admin signed text\n";

const unsigned char* bytes_of(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

/// Whether it may sign certificates, and its own signature holds: nodes would refuse a damaged one.
bool is_intact_ca(X509* certificate, EVP_PKEY* key) {
  return X509_check_ca(certificate) == 1 && X509_verify(certificate, key) == 1;
}

Result<pki::Owned<X509_REQ>> verified_request(std::string_view pem) {
  auto request = pki::read_request_pem(pem);
  if (request && X509_REQ_verify(request->get(), X509_REQ_get0_pubkey(request->get())) != 1) {
    return fail(
        Errc::invalid_params,
        "certificate request: is not signed with its own key; create a new one and send it unchanged");
  }
  return request;
}

Result<std::string> common_name_of(const X509& certificate) {
  std::array<char, ub_common_name + 1> name{};
  if (X509_NAME_get_text_by_NID(X509_get_subject_name(&certificate), NID_commonName, name.data(),
                                static_cast<int>(name.size())) <= 0)
    return pki::openssl_failed("certificate of the authority");
  return name.data();
}

Result<ClusterCa> self_signed(std::string common_name, Secret key_pem, WallTime now) {
  const auto key = pki::read_private_key_pem(key_pem);
  if (!key) return fail(key.error());
  auto certificate = pki::sign_certificate({.common_name = std::move(common_name),
                                            .public_key = key->get(),
                                            .lifetime = ca_lifetime,
                                            .extensions = ca_extensions,
                                            .is_valid_from_1970 = true},
                                           nullptr, key->get(), now);
  if (!certificate) return fail(std::move(certificate.error()));
  return ClusterCa::load(*std::move(certificate), std::move(key_pem));
}

}  // namespace

Result<ClusterCa> ClusterCa::create(const std::string& cluster_id, WallTime now) {
  const pki::ErrorQueue errors;
  auto key_pem = make_private_key();
  if (!key_pem) return fail(std::move(key_pem.error()));
  return self_signed("p2p_admin cluster " + cluster_id, *std::move(key_pem), now);
}

Result<ClusterCa> ClusterCa::renewed(WallTime now) const {
  const pki::ErrorQueue errors;
  const auto certificate = pki::read_certificate_pem(certificate_);
  if (!certificate) return fail(certificate.error());
  const Result<std::string> name = common_name_of(**certificate);
  return name ? self_signed(*name, private_key_.clone(), now) : fail(name.error());
}

Result<std::string> ClusterCa::cross_sign(const ClusterCa& next, WallTime now) const {
  const pki::ErrorQueue errors;
  const auto own = pki::read_certificate_pem(certificate_),
             other = pki::read_certificate_pem(next.certificate_);
  if (!own || !other) return fail(own ? other.error() : own.error());
  const auto key = pki::read_private_key_pem(private_key_);
  const Result<std::string> name = common_name_of(**other);
  if (!key || !name) return fail(key ? name.error() : key.error());
  return pki::sign_certificate({.common_name = *name,
                                .public_key = X509_get0_pubkey(other->get()),
                                .lifetime = ca_lifetime,
                                .extensions = cross_extensions,
                                .is_valid_from_1970 = true},
                               own->get(), key->get(), now);
}

Result<ClusterCa> ClusterCa::load(std::string certificate_pem, Secret private_key_pem) {
  const pki::ErrorQueue errors;
  if (auto checked = check_key_matches(private_key_pem, certificate_pem); !checked)
    return fail(
        checked.error().code(),
        "the cluster's CA (tls/ca.pem and tls/ca.key in the state directory): " + checked.error().message());
  const auto certificate = pki::read_certificate_pem(certificate_pem);
  if (!certificate) return fail(certificate.error());
  if (!is_intact_ca(certificate->get(), X509_get0_pubkey(certificate->get()))) {
    return fail(Errc::invalid_params,
                "certificate: is not a cluster CA certificate, or is damaged; restore tls/ca.pem in the "
                "state directory from a backup of the coordinator");
  }
  auto hash = public_key_hash(certificate_pem);
  if (!hash) return fail(std::move(hash.error()));
  return ClusterCa(std::move(certificate_pem), std::move(private_key_pem), *std::move(hash));
}

Result<std::string> ClusterCa::issue(std::string_view request_pem, const CertificateIdentity& identity,
                                     const std::vector<std::string>& hosts, WallTime now, std::uint64_t epoch,
                                     CallRight right) const {
  const pki::ErrorQueue errors;
  if (auto checked = CertificateIdentity::parse(identity.uri()); !checked)
    return fail(std::move(checked.error()));
  const auto request = verified_request(request_pem);
  if (!request) return fail(request.error());
  const auto names = pki::alternative_names(identity, hosts);
  if (!names) return fail(names.error());
  const auto issuer = pki::read_certificate_pem(certificate_);
  if (!issuer) return fail(issuer.error());
  const auto key = pki::read_private_key_pem(private_key_);
  if (!key) return fail(key.error());
  std::time_t today = std::chrono::system_clock::to_time_t(now);
  if (X509_cmp_time(X509_get0_notAfter(issuer->get()), &today) <= 0) {
    return fail(Errc::unavailable,
                "certificate: the cluster's CA has expired and the coordinator has not renewed it yet; try "
                "again, and if this error persists, read the coordinator's log");
  }
  return pki::sign_certificate({.common_name = identity.node_id,
                                .public_key = X509_REQ_get0_pubkey(request->get()),
                                .lifetime = certificate_lifetime,
                                .extensions = node_extensions,
                                .alternative_names = names->get(),
                                .epoch = epoch,
                                .right = right},
                               issuer->get(), key->get(), now);
}

Result<std::string> ClusterCa::sign(std::string_view text) const {
  const pki::ErrorQueue errors;
  const auto key = pki::read_private_key_pem(private_key_);
  if (!key) return fail(key.error());
  const std::string whole = std::string(signed_prefix).append(text);
  const pki::Owned<EVP_MD_CTX> context(EVP_MD_CTX_new());
  std::size_t size = 0;
  if (EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, key->get()) != 1 ||
      EVP_DigestSign(context.get(), nullptr, &size, bytes_of(whole), whole.size()) != 1)
    return pki::openssl_failed("signature");
  std::string signature(size, '\0');
  if (EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                     bytes_of(whole), whole.size()) != 1)
    return pki::openssl_failed("signature");
  signature.resize(size);
  return signature;
}

bool is_same_ca(std::string_view certificate_pem, std::string_view other_pem) {
  const pki::ErrorQueue errors;
  const auto known = pki::read_certificate_pem(certificate_pem), other = pki::read_certificate_pem(other_pem);
  if (!known || !other) return false;
  EVP_PKEY* const key = X509_get0_pubkey(known->get());
  return is_intact_ca(other->get(), key) && EVP_PKEY_eq(key, X509_get0_pubkey(other->get())) == 1 &&
         X509_subject_name_cmp(known->get(), other->get()) == 0;
}

Result<void> verify_ca_signature(std::string_view bundle, std::string_view text, std::string_view signature) {
  const pki::ErrorQueue errors;
  const std::string whole = std::string(signed_prefix).append(text);
  for (const std::string& each : split_certificates(bundle)) {
    const auto certificate = pki::read_certificate_pem(each);
    if (!certificate) return fail(certificate.error());
    const pki::Owned<EVP_MD_CTX> context(EVP_MD_CTX_new());
    if (EVP_DigestVerifyInit(context.get(), nullptr, EVP_sha256(), nullptr,
                             X509_get0_pubkey(certificate->get())) == 1 &&
        EVP_DigestVerify(context.get(), bytes_of(signature), signature.size(), bytes_of(whole),
                         whole.size()) == 1)
      return {};
  }
  return fail(Errc::unauthenticated,
              "the data is rejected, because it was not signed by this cluster's CA: it was changed, or "
              "belongs to another cluster");
}

}  // namespace p2p
