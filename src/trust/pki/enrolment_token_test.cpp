#include "pki/enrolment_token.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using Purpose = EnrolmentToken::Purpose;

const std::string ca_hash = "47DEQpj8HBSa-_TImW-5JCeuQeRkm5NMpJWZG3hSuFU";

EnrolmentToken new_token(Purpose purpose) {
  SystemRandom random;
  return EnrolmentToken::make(purpose, ca_hash, random);
}

TEST(EnrolmentToken, is_read_from_its_text) {
  for (const Purpose purpose : {Purpose::join, Purpose::claim}) {
    const EnrolmentToken token = new_token(purpose);
    const Secret text = token.text();
    EXPECT_TRUE(text.reveal().starts_with(purpose == Purpose::join ? "p2pj1." : "p2pc1."));
    EXPECT_EQ(text.size(), 85U);
    const EnrolmentToken read = EnrolmentToken::parse(text.reveal()).value();
    EXPECT_EQ(read.purpose, purpose);
    EXPECT_EQ(read.id, token.id);
    EXPECT_EQ(read.secret.reveal(), token.secret.reveal());
    EXPECT_EQ(read.ca_key_hash, ca_hash);
  }
}

TEST(EnrolmentToken, each_has_its_own_id_and_secret) {
  const EnrolmentToken token = new_token(Purpose::join), other = new_token(Purpose::join);
  EXPECT_NE(token.id, other.id);
  EXPECT_NE(token.secret.reveal(), other.secret.reveal());
}

TEST(EnrolmentToken, a_changed_character_is_refused_or_changes_what_is_compared) {
  const EnrolmentToken token = new_token(Purpose::join);
  const std::string text(token.text().reveal());
  for (std::size_t at = 0; at < text.size(); ++at) {
    for (const char other : {'a', 'B', '7', '-', '.', '=', ' ', '\0'}) {
      if (text[at] == other) continue;
      std::string changed = text;
      changed[at] = other;
      const auto read = EnrolmentToken::parse(changed);
      if (!read) continue;
      EXPECT_EQ(read->text().reveal(), changed);
      EXPECT_TRUE(read->id != token.id || read->secret.reveal() != token.secret.reveal() ||
                  read->ca_key_hash != ca_hash)
          << changed;
    }
  }
}

TEST(EnrolmentToken, says_what_is_wrong_without_showing_the_secret) {
  const EnrolmentToken token = new_token(Purpose::join);
  const std::string text(token.text().reveal());
  const std::string unknown =
      "token: begins with neither p2pj1. nor p2pc1.; copy the whole token from where it was shown";
  const std::string changed =
      "join token: is incomplete or was changed; copy the whole token again, starting with p2pj1.";
  const std::pair<std::string, std::string> texts[] = {
      {"", unknown},
      {text.substr(1), unknown},
      {" " + text, unknown},
      {"p2pj2" + text.substr(5), unknown},
      {"p2pj1.", changed},
      {text.substr(0, text.size() - 1), changed},
      {text + "\n", changed},
      {text + text, changed},
      {"p2pj1." + std::string(1'000'000, 'a'), changed},
  };
  for (const auto& [wrong, reason] : texts) {
    const auto read = EnrolmentToken::parse(wrong);
    ASSERT_FALSE(read) << wrong.substr(0, 100);
    EXPECT_EQ(read.error().code(), Errc::invalid_params);
    EXPECT_EQ(read.error().message(), reason);
  }
}

}  // namespace
}  // namespace p2p
