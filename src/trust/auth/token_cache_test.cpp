#include "auth/token_cache.hpp"

#include <string>

#include <gtest/gtest.h>

namespace p2p {
namespace {

const WallTime start{std::chrono::seconds(1000)};

CallerPtr caller(std::string subject, std::chrono::seconds life = std::chrono::seconds(100)) {
  Caller made;
  made.subject = std::move(subject);
  made.expires = start + life;
  return std::make_shared<const Caller>(std::move(made));
}

std::string token(int number) {
  std::string text = "header.claims." + std::string(40, 's') + std::to_string(number);
  return text;
}

TEST(TokenCache, finds_a_stored_token) {
  TokenCache cache(7);
  EXPECT_EQ(cache.find(token(1), start), nullptr);
  const CallerPtr owner = caller("a");
  cache.put(token(1), owner, start);
  EXPECT_EQ(cache.find(token(1), start), owner);
  EXPECT_EQ(cache.find(token(2), start), nullptr);
}

TEST(TokenCache, compares_the_whole_text) {
  TokenCache cache(7);
  cache.put(token(1), caller("a"), start);
  std::string other = token(1);
  other[0] = 'H';  // same tail, so the same slot
  EXPECT_EQ(cache.find(other, start), nullptr);
  EXPECT_EQ(cache.find("x" + token(1), start), nullptr);
  EXPECT_EQ(cache.find("", start), nullptr);
  EXPECT_EQ(cache.find("short", start), nullptr);
}

TEST(TokenCache, an_entry_dies_when_its_token_expires) {
  TokenCache cache(7);
  cache.put(token(1), caller("a", std::chrono::seconds(10)), start);
  EXPECT_NE(cache.find(token(1), start + std::chrono::milliseconds(9999)), nullptr);
  EXPECT_EQ(cache.find(token(1), start + std::chrono::seconds(10)), nullptr);
  EXPECT_EQ(cache.size(), 0U);
  cache.put(token(2), caller("b", std::chrono::seconds(0)), start);
  EXPECT_EQ(cache.size(), 0U) << "it was dead already";
}

TEST(TokenCache, has_a_maximum_size_and_still_accepts_new_tokens_when_full) {
  TokenCache cache(7, 64);
  for (int i = 0; i < 10'000; ++i) {
    cache.put(token(i), caller(std::to_string(i)), start);
    const CallerPtr found = cache.find(token(i), start);
    ASSERT_NE(found, nullptr);
    ASSERT_EQ(found->subject, std::to_string(i));
  }
  EXPECT_LE(cache.size(), 64U);
  EXPECT_GE(cache.size(), 60U);
}

TEST(TokenCache, uses_most_of_its_slots) {
  TokenCache cache(7);
  for (int i = 0; i < 2000; ++i) cache.put(token(i), caller("a"), start);
  EXPECT_GE(cache.size(), 1700U) << "the hash spreads badly";
}

TEST(TokenCache, expired_entries_are_replaced_first) {
  TokenCache cache(7, 4);
  cache.put(token(0), caller("dies", std::chrono::seconds(1)), start);
  for (int i = 1; i < 4; ++i) cache.put(token(i), caller("lives"), start);
  cache.put(token(4), caller("new"), start + std::chrono::seconds(2));
  for (int i = 1; i < 5; ++i) EXPECT_NE(cache.find(token(i), start + std::chrono::seconds(2)), nullptr) << i;
}

TEST(TokenCache, the_same_token_takes_one_entry) {
  TokenCache cache(7);
  cache.put(token(1), caller("a"), start);
  cache.put(token(1), caller("b"), start);
  EXPECT_EQ(cache.size(), 1U);
  EXPECT_EQ(cache.find(token(1), start)->subject, "b");
}

TEST(TokenCache, very_long_tokens_are_not_kept) {
  TokenCache cache(7);
  cache.put(std::string(TokenCache::max_token_bytes + 1, 'x'), caller("a"), start);
  EXPECT_EQ(cache.size(), 0U);
}

}  // namespace
}  // namespace p2p
