#include "auth/key_ring.hpp"

#include <cmath>
#include <random>
#include <string>

#include <gtest/gtest.h>

#include "auth/secret_check.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

constexpr std::string_view good_secret = "kX7-vQ2mZ9tLw4RbN8sYc3HdJ6gFp1Ua5eTo0iBqVnM";

std::string from_hex(std::string_view text) {
  std::string bytes;
  for (std::size_t i = 0; i + 1 < text.size(); i += 2) {
    bytes += static_cast<char>(std::stoi(std::string(text.substr(i, 2)), nullptr, 16));
  }
  return bytes;
}

Result<KeyRing> ring_of(std::string_view secret) { return KeyRing::from_secret(Secret(std::string(secret))); }

TEST(KeyRing, ed25519_matches_the_vectors_of_rfc_8032) {
  // RFC 8032, section 7.1, test 1: the empty message.
  const Secret seed(from_hex("9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60"));
  const auto ring = KeyRing::from_seed(seed);
  ASSERT_TRUE(ring);
  EXPECT_EQ(hex(ring->public_key()), "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a");
  EXPECT_EQ(hex(ring->signing().sign("")),
            "e5564300c360ac729086e2cc806e828a84877f1eb8e5d974d873e065224901555fb8821590a33bacc61e39701cf9b46b"
            "d25bf5f0"
            "595bbe24655141438e7a100b");
}

TEST(KeyRing, an_ed25519_key_verifies_its_own_signature_and_no_other) {
  const auto ring = KeyRing::from_seed(Secret(std::string(32, 's')));
  const auto other = KeyRing::from_seed(Secret(std::string(32, 't')));
  ASSERT_TRUE(ring && other);
  const std::string signature = ring->signing().sign("text");
  EXPECT_TRUE(ring->signing().verify("text", signature));
  EXPECT_FALSE(ring->signing().verify("texT", signature));
  EXPECT_FALSE(ring->signing().verify("text", signature.substr(1)));
  EXPECT_FALSE(ring->signing().verify("text", ""));
  EXPECT_FALSE(other->signing().verify("text", signature));
}

TEST(KeyRing, kid_is_16_characters_derived_from_the_key) {
  const auto ring = KeyRing::from_seed(Secret(std::string(32, 's')));
  const auto same = KeyRing::from_seed(Secret(std::string(32, 's')));
  const auto secret = ring_of(good_secret);
  ASSERT_TRUE(ring && same && secret);
  EXPECT_EQ(ring->signing().kid(), base64url(as_text(sha256(ring->public_key()))).substr(0, 16));
  EXPECT_EQ(ring->signing().kid(), same->signing().kid());
  EXPECT_EQ(secret->signing().kid().size(), 16U);
  EXPECT_NE(secret->signing().kid(), base64url(as_text(sha256(good_secret))).substr(0, 16))
      << "a plain digest of the secret could be guessed offline";
}

TEST(KeyRing, finds_keys_by_kid_and_by_header) {
  const std::string earlier_secret = std::string(good_secret) + "-earlier";
  auto ring = ring_of(good_secret);
  const auto earlier = ring_of(earlier_secret);
  ASSERT_TRUE(ring && earlier);
  ASSERT_TRUE(ring->add_previous_secret(Secret(earlier_secret)));
  const TokenKey* found = ring->find(earlier->signing().kid());
  ASSERT_NE(found, nullptr);
  EXPECT_TRUE(found->verify("text", earlier->signing().sign("text")));
  EXPECT_EQ(ring->find_by_header(earlier->signing().header()), found);
  EXPECT_NE(&ring->signing(), found) << "the first one signs";
  EXPECT_EQ(ring->find("nobody"), nullptr);
  EXPECT_EQ(ring->find_by_header(""), nullptr);
}

TEST(KeyRing, a_public_key_verifies_and_cannot_sign) {
  auto ring = KeyRing::from_seed(Secret(std::string(32, 's')));
  const auto first = KeyRing::from_seed(Secret(std::string(32, 't')));
  const auto second = KeyRing::from_seed(Secret(std::string(32, 'u')));
  ASSERT_TRUE(ring && first && second);
  const std::string own_kid(ring->signing().kid()), own_public_key = ring->public_key();
  ASSERT_TRUE(ring->set_public_keys({first->public_key(), second->public_key()}));
  for (const KeyRing* other : {&*first, &*second}) {
    const TokenKey* found = ring->find(other->signing().kid());
    ASSERT_NE(found, nullptr);
    EXPECT_EQ(ring->find_by_header(other->signing().header()), found);
    EXPECT_TRUE(found->verify("text", other->signing().sign("text")));
    EXPECT_FALSE(found->verify("text", ring->signing().sign("text")));
    EXPECT_EQ(found->sign("text"), "");
  }
  EXPECT_EQ(ring->signing().kid(), own_kid) << "it signs as before";
  EXPECT_EQ(ring->public_key(), own_public_key);
}

TEST(KeyRing, public_keys_are_replaced_all_or_none) {
  auto ring = KeyRing::from_seed(Secret(std::string(32, 's')));
  const auto first = KeyRing::from_seed(Secret(std::string(32, 't')));
  const auto second = KeyRing::from_seed(Secret(std::string(32, 'u')));
  ASSERT_TRUE(ring && first && second);
  const std::string first_kid(first->signing().kid()), second_kid(second->signing().kid());
  ASSERT_TRUE(ring->set_public_keys({first->public_key()}));
  ASSERT_TRUE(ring->add_previous_secret(Secret(std::string(good_secret))));
  const auto refused = ring->set_public_keys({second->public_key(), "short"});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code(), Errc::invalid_params);
  EXPECT_NE(ring->find(first_kid), nullptr) << "as it was";
  EXPECT_FALSE(ring->set_public_keys(std::vector(KeyRing::max_public_keys + 1, second->public_key())));
  ASSERT_TRUE(ring->set_public_keys({second->public_key()}));
  EXPECT_EQ(ring->find(first_kid), nullptr);
  EXPECT_NE(ring->find(second_kid), nullptr);
  EXPECT_NE(ring->find(KeyRing::from_secret(Secret(std::string(good_secret)))->signing().kid()), nullptr);
}

TEST(KeyRing, a_ring_of_public_keys_only_verifies) {
  const auto pair = KeyRing::from_seed(Secret(std::string(32, 's')));
  ASSERT_TRUE(pair);
  const auto ring = KeyRing::from_public_keys({pair->public_key()});
  ASSERT_TRUE(ring);
  EXPECT_TRUE(ring->find(pair->signing().kid())->verify("text", pair->signing().sign("text")));
  EXPECT_FALSE(KeyRing::from_public_keys({}));
}

TEST(KeyRing, refuses_keys_of_a_wrong_length) {
  EXPECT_FALSE(KeyRing::from_seed(Secret(std::string(31, 's'))));
  EXPECT_FALSE(KeyRing::from_seed(Secret()));
  auto ring = KeyRing::from_seed(Secret(std::string(32, 's')));
  ASSERT_TRUE(ring);
  EXPECT_FALSE(ring->add_previous_secret(Secret("short")));
}

TEST(SecretCheck, accepts_a_strong_secret) {
  EXPECT_TRUE(check_secret(good_secret));
  EXPECT_TRUE(check_secret("0f4c1d8ea92b73655fe0d1c2b3a4958671625344"));
  EXPECT_TRUE(check_secret("0f4c1d8ea02b7365ffe0d1c2b8a4058e")) << "only 15 of the 16 digits";
}

/// `openssl rand -hex 32`, `-hex 16` and 32 random decimal digits: the limit is at least ten standard deviations below
/// what random secrets have, so that a node refuses none in practice.
TEST(SecretCheck, refuses_no_random_secret) {
  struct Kind {
    std::string_view digits;
    std::size_t size;
  };
  std::mt19937 random(7);  // NOLINT(cert-msc51-cpp): the same secrets each time
  for (const auto& [digits, size] :
       {Kind{"0123456789abcdef", 64}, Kind{"0123456789abcdef", 32}, Kind{"0123456789", 32}}) {
    constexpr int count = 10'000;
    double sum = 0, squares = 0;
    for (int i = 0; i < count; ++i) {
      std::string secret;
      while (secret.size() < size) secret += digits[random() % digits.size()];
      ASSERT_TRUE(check_secret(secret)) << secret;
      const double bits = secret_bits(secret);
      sum += bits;
      squares += bits * bits;
    }
    const double mean = sum / count, deviation = std::sqrt(squares / count - mean * mean);
    EXPECT_GT((mean - least_secret_bits) / deviation, 10) << digits << ' ' << size;
  }
}

TEST(SecretCheck, refuses_weak_secrets_with_a_remedy_and_without_showing_them) {
  const std::string_view weak[] = {
      "",
      "short",
      "kX7-vQ2mZ9tLw4RbN8sYc3HdJ6gFp1U",  // 31 bytes
      "abababababababababababababababababababab",
      "12345678901234567890123456789012",
      "changemechangemechangemechangemechangeme",
      "your-super-secret-key-change-this-in-production",  // a default of the legacy implementation
      "YOUR_SUPER_SECRET_KEY_CHANGE_THIS_IN_PRODUCTION",  // the same to a guesser
      "a-string-secret-at-least-256-bits-long",           // from a well-known web page
      "0123456789abcdef0123456789abcdef",
  };
  for (const std::string_view secret : weak) {
    const auto ring = ring_of(secret);
    ASSERT_FALSE(ring) << secret;
    EXPECT_EQ(ring.error().code(), Errc::invalid_params);
    EXPECT_NE(ring.error().message().find("openssl rand"), std::string::npos);
    EXPECT_TRUE(secret.empty() || ring.error().message().find(secret) == std::string::npos);
  }
}

}  // namespace
}  // namespace p2p
