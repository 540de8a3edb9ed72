#include "pki/cluster_ca.hpp"

#include <array>
#include <ctime>

#include <gtest/gtest.h>
#include <openssl/x509_vfy.h>

#include "pki/certificate.hpp"
#include "pki/impl/pem.hpp"
#include "pki/pki_test_kit.hpp"

namespace p2p {
namespace {

using namespace test_pki;

struct FreeVerification {
  void operator()(X509_STORE* store) const noexcept { X509_STORE_free(store); }
  void operator()(X509_STORE_CTX* context) const noexcept { X509_STORE_CTX_free(context); }
};

/// What a TLS handshake says to the certificate of a client or server: "ok", "certificate has expired".
std::string verdict(const std::string& ca, const std::string& certificate, WallTime at,
                    int purpose = X509_PURPOSE_SSL_SERVER) {
  const auto root = pki::read_certificate_pem(ca).value(),
             leaf = pki::read_certificate_pem(certificate).value();
  const std::unique_ptr<X509_STORE, FreeVerification> store(X509_STORE_new());
  const std::unique_ptr<X509_STORE_CTX, FreeVerification> context(X509_STORE_CTX_new());
  X509_STORE_add_cert(store.get(), root.get());
  X509_STORE_CTX_init(context.get(), store.get(), leaf.get(), nullptr);
  X509_VERIFY_PARAM* const rules = X509_STORE_CTX_get0_param(context.get());
  X509_VERIFY_PARAM_set_time(rules, std::chrono::system_clock::to_time_t(at));
  X509_VERIFY_PARAM_set_purpose(rules, purpose);
  X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_X509_STRICT);
  X509_verify_cert(context.get());
  return X509_verify_cert_error_string(X509_STORE_CTX_get_error(context.get()));
}

/// An extension as openssl(1) shows it.
std::string extension_text(const std::string& pem, int nid) {
  const auto certificate = pki::read_certificate_pem(pem).value();
  X509_EXTENSION* const extension =
      X509_get_ext(certificate.get(), X509_get_ext_by_NID(certificate.get(), nid, -1));
  const pki::Owned<BIO> out(BIO_new(BIO_s_mem()));
  if (extension == nullptr || X509V3_EXT_print(out.get(), extension, 0, 0) != 1) return "none";
  std::array<char, 4096> text{};
  return {text.data(), static_cast<std::size_t>(BIO_read(out.get(), text.data(), text.size()))};
}

/// A request with this key that asks for a name of its own.
std::string request_with(EVP_PKEY* key) {
  const pki::Owned<X509_REQ> request(X509_REQ_new());
  X509_NAME_add_entry_by_txt(X509_REQ_get_subject_name(request.get()), "CN", MBSTRING_ASC,
                             reinterpret_cast<const unsigned char*>("web1"), -1, -1, 0);
  X509_REQ_set_pubkey(request.get(), key);
  X509_REQ_sign(request.get(), key, EVP_sha256());
  return pki::to_pem(*request).value();
}

TEST(ClusterCa, issues_certificates_that_nodes_accept_from_servers_and_clients) {
  const ClusterCa ca = new_ca();
  const std::string pem = ca.issue(new_request(), worker(), {"web2.example"}, now()).value();
  EXPECT_EQ(verdict(ca.certificate(), pem, now(), X509_PURPOSE_SSL_SERVER), "ok");
  EXPECT_EQ(verdict(ca.certificate(), pem, now(), X509_PURPOSE_SSL_CLIENT), "ok");
  EXPECT_EQ(verdict(ca.certificate(), pem, now() - std::chrono::minutes(4)), "ok");
  EXPECT_EQ(verdict(ca.certificate(), pem, now() + std::chrono::days(29)), "ok");
  EXPECT_EQ(verdict(ca.certificate(), pem, now() - std::chrono::minutes(6)), "certificate is not yet valid");
  EXPECT_EQ(verdict(ca.certificate(), pem, now() + std::chrono::days(31)), "certificate has expired");
  EXPECT_NE(verdict(new_ca().certificate(), pem, now()), "ok") << "another authority for the same cluster";
}

TEST(ClusterCa, names_the_node_first_and_then_its_hosts) {
  const std::string pem =
      new_ca()
          .issue(new_request(), worker(), {"web2.example", "10.0.0.6", "fd00::6", "web_2", "::ffff:10.0.0.7"},
                 now())
          .value();
  EXPECT_EQ(extension_text(pem, NID_subject_alt_name),
            "URI:" + worker().uri() +
                ", DNS:web2.example, IP Address:10.0.0.6, IP Address:FD00:0:0:0:0:0:0:6, DNS:web_2, "
                "IP Address:10.0.0.7");
}

TEST(ClusterCa, its_certificates_cannot_issue_others) {
  const ClusterCa ca = new_ca();
  const std::string pem = ca.issue(new_request(), worker(), {}, now()).value();
  EXPECT_EQ(extension_text(pem, NID_basic_constraints), "CA:FALSE");
  EXPECT_EQ(extension_text(pem, NID_key_usage), "Digital Signature");
  EXPECT_EQ(extension_text(ca.certificate(), NID_basic_constraints), "CA:TRUE, pathlen:0");
  EXPECT_EQ(extension_text(ca.certificate(), NID_key_usage), "Certificate Sign");
}

TEST(ClusterCa, takes_nothing_but_the_key_from_a_request) {
  const auto key = pki::read_private_key_pem(make_private_key().value()).value();
  const std::string pem = new_ca().issue(request_with(key.get()), worker(), {}, now()).value();
  const auto certificate = pki::read_certificate_pem(pem).value();
  EXPECT_EQ(EVP_PKEY_eq(X509_get0_pubkey(certificate.get()), key.get()), 1);
  std::array<char, 100> subject{};
  X509_NAME_oneline(X509_get_subject_name(certificate.get()), subject.data(), subject.size());
  EXPECT_STREQ(subject.data(), "/CN=web2") << "the request says web1";
}

TEST(ClusterCa, refuses_a_request_that_is_not_signed_with_its_key) {
  const auto key = pki::read_private_key_pem(make_private_key().value()).value();
  const auto other = pki::read_private_key_pem(make_private_key().value()).value();
  const auto request = pki::read_request_pem(request_with(key.get())).value();
  X509_REQ_sign(request.get(), other.get(), EVP_sha256());
  EXPECT_EQ(problem(new_ca().issue(pki::to_pem(*request).value(), worker(), {}, now())),
            "certificate request: is not signed with its own key; create a new one and send it unchanged");
}

TEST(ClusterCa, refuses_a_request_with_any_character_changed) {
  const ClusterCa ca = new_ca();
  for (const std::string& request : with_one_character_changed(new_request())) {
    const auto certificate = ca.issue(request, worker(), {}, now());
    ASSERT_FALSE(certificate) << request;
    ASSERT_EQ(certificate.error().code(), Errc::invalid_params);
    ASSERT_TRUE(certificate.error().message().starts_with("certificate request: "));
  }
}

TEST(ClusterCa, refuses_a_request_for_another_kind_of_key) {
  const pki::Owned<EVP_PKEY> rsa(EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", std::size_t{2048}));
  const pki::Owned<EVP_PKEY> p384(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-384"));
  for (EVP_PKEY* const key : {rsa.get(), p384.get()}) {
    EXPECT_EQ(problem(new_ca().issue(request_with(key), worker(), {}, now())),
              "certificate request: has no P-256 key; use the same version of p2p_admin on the worker and "
              "the coordinator");
  }
}

TEST(ClusterCa, refuses_invalid_identities_and_hosts) {
  const ClusterCa ca = new_ca();
  const std::string request = new_request();
  const CertificateIdentity identities[] = {{"", "worker", "web2"},
                                            {cluster_id, "admin", "web2"},
                                            {cluster_id, "worker", "a/b"},
                                            {cluster_id, "worker", ""}};
  for (const CertificateIdentity& identity : identities)
    EXPECT_FALSE(ca.issue(request, identity, {}, now())) << identity.uri();
  const std::string hosts[] = {"",
                               "web 2",
                               "web2,URI:p2p://x",
                               "10.0.0",
                               "10.0.0.256",
                               "*.example",
                               ".example",
                               "a..b",
                               "a.",
                               "fd00::6%eth0",
                               "web2/",
                               "b\xC3\xBCro",
                               std::string("web2\0", 5),
                               std::string(254, 'a')};
  for (const std::string& host : hosts) {
    EXPECT_EQ(problem(ca.issue(request, worker(), {"good", host}, now())),
              "certificate: '" + host + "' is neither an IP address nor a DNS name; correct it");
  }
  EXPECT_EQ(problem(ca.issue(request, worker(), std::vector<std::string>(65, "web2"), now())),
            "a node's certificate was not issued: it was requested for 65 host names and addresses, but the "
            "limit is 64; a node asks for at most three by itself, so check what sent the request");
}

TEST(ClusterCa, is_loaded_from_its_certificate_and_key) {
  const ClusterCa ca = new_ca();
  const ClusterCa loaded = ClusterCa::load(ca.certificate(), ca.private_key().clone()).value();
  EXPECT_EQ(loaded.key_hash(), ca.key_hash());
  EXPECT_EQ(ca.key_hash().size(), 43U);
  const std::string pem = loaded.issue(new_request(), worker(), {}, now()).value();
  EXPECT_EQ(verdict(ca.certificate(), pem, now()), "ok");
}

TEST(ClusterCa, is_not_loaded_from_anything_else) {
  const ClusterCa ca = new_ca(), other = new_ca();
  EXPECT_FALSE(ClusterCa::load(ca.certificate(), other.private_key().clone()));
  EXPECT_FALSE(ClusterCa::load("", ca.private_key().clone()));
  EXPECT_FALSE(ClusterCa::load(ca.certificate(), Secret()));
  const Secret key = make_private_key().value();
  const std::string node = ca.issue(make_certificate_request(key).value(), worker(), {}, now()).value();
  EXPECT_TRUE(problem(ClusterCa::load(node, key.clone()))
                  .starts_with("certificate: is not a cluster CA certificate"));
  for (const std::string& damaged : with_one_character_changed(ca.certificate()))
    ASSERT_FALSE(ClusterCa::load(damaged, ca.private_key().clone())) << damaged;
}

TEST(ClusterCa, issues_nothing_once_it_has_expired) {
  const ClusterCa ca = new_ca();
  EXPECT_TRUE(ca.issue(new_request(), worker(), {}, now() + std::chrono::days(3650)));
  const auto late = ca.issue(new_request(), worker(), {}, now() + std::chrono::days(3653));
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().code(), Errc::unavailable);
}

TEST(ClusterCa, is_valid_although_the_clock_was_ahead_when_it_was_made) {
  const ClusterCa ca = ClusterCa::create(test_pki::cluster_id, now() + std::chrono::days(4000)).value();
  EXPECT_EQ(verdict(ca.certificate(), ca.issue(new_request(), worker(), {}, now()).value(), now()), "ok");
}

TEST(ClusterCa, keeps_its_key_and_its_nodes_when_it_is_renewed) {
  const ClusterCa old = ClusterCa::create(test_pki::cluster_id, now() - std::chrono::days(3650)).value();
  const std::string node = old.issue(new_request(), worker(), {}, now()).value();
  const ClusterCa renewed = old.renewed(now()).value();
  const WallTime later = now() + std::chrono::days(10);
  EXPECT_EQ(verdict(old.certificate(), node, later), "certificate has expired");
  EXPECT_EQ(verdict(renewed.certificate(), node, later), "ok");
  EXPECT_EQ(renewed.key_hash(), old.key_hash());
  EXPECT_TRUE(is_same_ca(old.certificate(), renewed.certificate()));
  EXPECT_FALSE(is_same_ca(old.certificate(), new_ca().certificate()));
  EXPECT_FALSE(is_same_ca(old.certificate(), node));
}

TEST(ClusterCa, everyone_with_its_certificate_can_verify_what_it_has_signed) {
  const auto ca = ClusterCa::create(std::string(32, 'a'), WallTime(std::chrono::seconds(1'766'000'000)));
  const auto other = ClusterCa::create(std::string(32, 'a'), WallTime(std::chrono::seconds(1'766'000'000)));
  ASSERT_TRUE(ca && other);
  const auto signature = ca->sign("a text");
  ASSERT_TRUE(signature) << signature.error().message();
  EXPECT_TRUE(verify_ca_signature(ca->certificate(), "a text", *signature));
  EXPECT_FALSE(verify_ca_signature(ca->certificate(), "a Text", *signature));
  EXPECT_FALSE(verify_ca_signature(other->certificate(), "a text", *signature));
  EXPECT_FALSE(verify_ca_signature(ca->certificate(), "a text", ""));
}

}  // namespace
}  // namespace p2p
