#include "pki/certificate_request.hpp"

#include <gtest/gtest.h>

#include "pki/impl/pem.hpp"
#include "pki/pki_test_kit.hpp"

namespace p2p {
namespace {

TEST(CertificateRequest, each_private_key_is_a_new_one) {
  const Secret key = make_private_key().value(), other = make_private_key().value();
  EXPECT_TRUE(key.reveal().starts_with("-----BEGIN PRIVATE KEY-----\n"));
  EXPECT_NE(key.reveal(), other.reveal());
}

TEST(CertificateRequest, is_signed_with_the_key_whose_public_half_it_holds) {
  const Secret key = make_private_key().value();
  const std::string pem = make_certificate_request(key).value();
  const auto request = pki::read_request_pem(pem).value();
  const auto pair = pki::read_private_key_pem(key).value();
  EXPECT_EQ(EVP_PKEY_eq(X509_REQ_get0_pubkey(request.get()), pair.get()), 1);
  EXPECT_EQ(X509_REQ_verify(request.get(), pair.get()), 1);
  EXPECT_EQ(X509_NAME_entry_count(X509_REQ_get_subject_name(request.get())), 0) << "it names nobody";
}

TEST(CertificateRequest, needs_an_intact_private_key_and_does_not_show_it) {
  const Secret key = make_private_key().value();
  const std::string text(key.reveal());
  std::string changed = text;
  constexpr std::size_t in_private_half = 95;
  changed[in_private_half] = changed[in_private_half] == 'A' ? 'B' : 'A';
  const std::string keys[] = {"",          "secret", text.substr(0, text.size() / 2), text.substr(1),
                              text + text, changed,  test_pki::new_request()};
  for (const std::string& damaged : keys) {
    const auto request = make_certificate_request(Secret(damaged));
    ASSERT_FALSE(request) << damaged;
    EXPECT_EQ(request.error().code(), Errc::invalid_params);
    EXPECT_TRUE(request.error().message().starts_with("private key: "));
    EXPECT_FALSE(request.error().message().contains(text.substr(40, 20)));
    EXPECT_EQ(ERR_peek_error(), 0U) << "TLS code would take it for its own";
  }
}

}  // namespace
}  // namespace p2p
