#include "pki/certificate.hpp"

#include <gtest/gtest.h>
#include <openssl/core_names.h>

#include "pki/impl/pem.hpp"
#include "pki/impl/sign_certificate.hpp"
#include "pki/pki_test_kit.hpp"

namespace p2p {
namespace {

using namespace test_pki;

/// Made with openssl(1), which prints the same hash:
///   openssl x509 -pubkey -noout | openssl pkey -pubin -outform der | openssl dgst -sha256 -binary |
///   basenc --base64url | tr -d =
constexpr std::string_view known_certificate = R"(-----BEGIN CERTIFICATE-----
MIIBdTCCARugAwIBAgIUCNs+o3TWGVQYX4n8x8CqoajVoyMwCgYIKoZIzj0EAwIw
EDEOMAwGA1UEAwwFa25vd24wHhcNMjYxMjI0MDY1MTA2WhcNMzYxMjIxMDY1MTA2
WjAQMQ4wDAYDVQQDDAVrbm93bjBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABD01
c4d3JFNFJyzWIfejRfYrCz/76vdqQRNj6euRxEaJwxwvpCZ7XYA6aGzfGNIYJu72
QBCZOUEm1K+pIvKS7wKjUzBRMB0GA1UdDgQWBBS+JoHF+c2iizrTYxdS0cTtTG5m
FjAfBgNVHSMEGDAWgBS+JoHF+c2iizrTYxdS0cTtTG5mFjAPBgNVHRMBAf8EBTAD
AQH/MAoGCCqGSM49BAMCA0gAMEUCIQDxvrgigFNtnSNJGCtwja00gqprNJw059fg
7paciXHcVgIgRE5Jn3waOB/3JdM4Bz/wrGAqLVxkuhKd784L1IidJyY=
-----END CERTIFICATE-----
)";
constexpr std::string_view known_hash = "wi9Z5ASK2ntho0X7HiNEGnSF3BaTmF_LdF9HD-x_nFk";

/// A certificate that ClusterCa would not issue: with this key and, in OpenSSL's notation, these names.
std::string strange_certificate(EVP_PKEY* key, const char* names) {
  const pki::CertificateContent::Extension extensions[] = {{NID_subject_alt_name, names}};
  return pki::sign_certificate({.common_name = "strange",
                                .public_key = key,
                                .lifetime = std::chrono::hours(1),
                                .extensions = extensions},
                               nullptr, key, now())
      .value();
}

pki::Owned<EVP_PKEY> new_p256_key() {
  return pki::Owned<EVP_PKEY>(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
}

TEST(Certificate, tells_whom_it_identifies_and_how_long) {
  const std::string pem = new_ca().issue(new_request(), worker(), {"web2.example"}, now()).value();
  const CertificateInfo info = read_certificate(pem).value();
  EXPECT_EQ(info.identity, worker());
  EXPECT_EQ(info.valid_from, now() - std::chrono::minutes(5)) << "for clocks that are behind";
  EXPECT_EQ(info.valid_until, now() + std::chrono::days(30));
}

TEST(Certificate, is_renewed_from_its_tenth_day_on) {
  const CertificateInfo info{worker(), now(), now() + certificate_lifetime};
  EXPECT_FALSE(is_renewal_due(info, now()));
  EXPECT_FALSE(is_renewal_due(info, now() + std::chrono::days(10) - std::chrono::seconds(1)));
  EXPECT_TRUE(is_renewal_due(info, now() + std::chrono::days(10)));
  EXPECT_TRUE(is_renewal_due(info, now() + std::chrono::days(100))) << "also when it has expired";
  EXPECT_TRUE(is_renewal_due(info, info.valid_from - std::chrono::seconds(1))) << "and before it is valid";
}

TEST(Certificate, belongs_to_one_key) {
  const ClusterCa ca = new_ca();
  const Secret key = make_private_key().value();
  const std::string pem = ca.issue(make_certificate_request(key).value(), worker(), {}, now()).value();
  EXPECT_EQ(problem(check_key_matches(key, pem)), "ok");
  EXPECT_EQ(problem(check_key_matches(ca.private_key(), pem)),
            "private key: does not belong to the certificate; restore both from the same backup, or join the "
            "cluster again");
}

TEST(Certificate, has_the_key_hash_that_openssl_prints) {
  EXPECT_EQ(public_key_hash(known_certificate).value(), known_hash);
  const ClusterCa ca = new_ca();
  EXPECT_EQ(public_key_hash(ca.certificate()).value(), ca.key_hash());
}

TEST(Certificate, names_exactly_one_node) {
  const auto key = new_p256_key();
  const std::string uri = "URI:" + worker().uri();
  EXPECT_EQ(read_certificate(strange_certificate(key.get(), (uri + ",DNS:web2").c_str()))->identity,
            worker());
  const std::string others[] = {"DNS:web2", "URI:https://web2", uri + "," + uri, uri + "/more"};
  for (const std::string& names : others) {
    const auto info = read_certificate(strange_certificate(key.get(), names.c_str()));
    ASSERT_FALSE(info) << names;
    EXPECT_TRUE(info.error().message().starts_with("certificate: does not identify a node"))
        << info.error().message();
  }
  EXPECT_FALSE(read_certificate(new_ca().certificate())) << "an authority is no node";
}

TEST(Certificate, with_another_kind_of_key_is_refused) {
  const pki::Owned<EVP_PKEY> rsa(EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", std::size_t{2048}));
  const pki::Owned<EVP_PKEY> p384(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-384"));
  const auto curve_spelled_out = new_p256_key();
  EVP_PKEY_set_utf8_string_param(curve_spelled_out.get(), OSSL_PKEY_PARAM_EC_ENCODING, "explicit");
  for (EVP_PKEY* const key : {rsa.get(), p384.get(), curve_spelled_out.get()}) {
    const std::string pem = strange_certificate(key, ("URI:" + worker().uri()).c_str());
    EXPECT_EQ(problem(read_certificate(pem)),
              "certificate: has no P-256 key; restore its file in the state directory's tls folder from a "
              "backup, or join the cluster again");
    EXPECT_FALSE(public_key_hash(pem));
  }
}

TEST(Certificate, may_be_valid_for_longer_than_the_clock_can_say) {
  const auto key = new_p256_key();
  const auto certificate =
      pki::read_certificate_pem(strange_certificate(key.get(), ("URI:" + worker().uri()).c_str())).value();
  const pki::Owned<ASN1_STRING> never(ASN1_TIME_new());
  ASSERT_EQ(ASN1_TIME_set_string(never.get(), "99991231235959Z"), 1);
  X509_set1_notAfter(certificate.get(), never.get());
  ASSERT_GT(X509_sign(certificate.get(), key.get(), EVP_sha256()), 0);
  EXPECT_GT(read_certificate(pki::to_pem(*certificate).value())->valid_until,
            now() + std::chrono::years(200));
}

TEST(Certificate, that_is_damaged_or_surrounded_by_text_is_refused) {
  const std::string pem = new_ca().issue(new_request(), worker(), {}, now()).value();
  EXPECT_TRUE(read_certificate(pem + "\r\n \n"));
  const std::pair<std::string, std::string_view> texts[] = {
      {"", "does not begin with -----BEGIN CERTIFICATE-----"},
      {"\n" + pem, "does not begin with -----BEGIN CERTIFICATE-----"},
      {std::string(make_private_key()->reveal()), "does not begin with -----BEGIN CERTIFICATE-----"},
      {pem + pem, "is followed by other text"},
      {pem + "x", "is followed by other text"},
      {pem + std::string(65536, '\n'), "is longer than 64 KiB"},
      {pem.substr(0, pem.size() / 2), "is damaged ("},
      {"-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----\n", "is damaged ("},
      {"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", "is damaged ("},
  };
  for (const auto& [text, reason] : texts) {
    const auto info = read_certificate(text);
    ASSERT_FALSE(info) << text.substr(0, 2000);
    EXPECT_EQ(info.error().code(), Errc::invalid_params);
    EXPECT_TRUE(info.error().message().starts_with("certificate: " + std::string(reason)))
        << info.error().message();
    EXPECT_EQ(ERR_peek_error(), 0U) << "TLS code would take it for its own";
  }
}

}  // namespace
}  // namespace p2p
