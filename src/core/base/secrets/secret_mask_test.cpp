#include "base/secrets/secret_mask.hpp"

#include <random>
#include <vector>

#include <gtest/gtest.h>

#include "base/secrets/known_secrets.hpp"

namespace p2p {
namespace {

std::string with_mask(const std::vector<std::string>& secrets, std::string_view text) {
  SecretMask mask;
  for (const std::string& secret : secrets) mask.add(secret);
  SecretMask::Stream stream;
  return mask.apply(text, stream, true);
}

TEST(SecretMask, each_line_of_a_secret_is_masked_however_it_is_indented_or_ended) {
  EXPECT_EQ(with_mask({"first\r\nsecond\n"}, "> second\r\n  first\n"), "> ***\r\n  ***\n");
  EXPECT_EQ(with_mask({"ab\ncd\n"}, "ab\ncd\nab\n"), "***\nab\n");
}

TEST(SecretMask, the_braces_of_a_json_secret_are_not_masked) {
  const std::string secret = "{\n  \"keys\": [[{\n    \"a\": 12\n  }]],\n}";
  EXPECT_EQ(with_mask({secret}, secret), "{\n  ***\n    ***\n  }]],\n}");
  EXPECT_EQ(with_mask({R"(a"b\c)"}, R"({"p": "a\"b\\c"})"), R"({"p": "***"})");
}

TEST(SecretMask, nothing_remains_of_secrets_that_overlap) {
  EXPECT_EQ(with_mask({"abcdef", "defghi", "abcd"}, "abcdefghi abcde"), "*** ***e");
}

TEST(SecretMask, tells_what_is_too_short) {
  for (const char* secret : {"", "abc", " ab \n", "{}", "long line\nab"})
    EXPECT_FALSE(SecretMask().add(secret));
  for (const char* secret : {"abcd", "(--)", "{\n\"a\": 1\n}"}) EXPECT_TRUE(SecretMask().add(secret));
}

TEST(SecretMask, holds_back_only_what_may_become_a_secret) {
  SecretMask mask;
  mask.add("hunter2");
  SecretMask::Stream stream;
  EXPECT_EQ(mask.apply("hunt\na hunt", stream, false), "hunt\na ");
  EXPECT_EQ(mask.apply("er2", stream, false), "***");
}

TEST(SecretMask, any_split_of_a_stream_gives_the_result_of_a_plain_search) {
  for (unsigned seed = 0; seed < 2000; ++seed) {
    std::mt19937 random(seed);
    const auto word = [&](std::size_t size) {
      std::string letters;
      while (letters.size() < size) letters += "a\xff"[random() % 2];
      return letters;
    };
    const std::vector secrets{word(4), word(4 + random() % 4), word(9), word(2) + '\n' + word(3)};
    std::string text, expected, shown;
    while (text.size() < 80) text += word(random() % 6) + secrets[random() % 4].substr(0, random() % 12);
    for (std::size_t at = 0, end = 0; at < text.size(); ++at) {
      const bool is_inside = at < end;
      for (const std::string& secret : secrets)
        if (text.compare(at, secret.size(), secret) == 0) end = std::max(end, at + secret.size());
      if (!is_inside) expected += at < end ? "***" : text.substr(at, 1);
    }
    SecretMask mask;
    for (const std::string& secret : secrets) mask.add(secret);
    SecretMask::Stream stream;
    for (std::size_t at = 0, size = 0; at < text.size(); at += size) {
      size = random() % 12;
      shown += mask.apply(text.substr(at, size), stream, false);
      ASSERT_LT(stream.held.size(), 9U) << "seed " << seed;
    }
    ASSERT_EQ(shown + mask.apply({}, stream, true), expected) << "seed " << seed;
  }
}

TEST(KnownSecrets, are_masked_in_the_message_and_the_detail_of_an_error) {
  add_service_secret("shop", "zq-known-81");
  EXPECT_EQ(masked_error({Errc::conflict, "zq-known-81"}, "billing").message(), "zq-known-81");
  const Error error = masked_error(
      {Errc::conflict, "a zq-known-81", Value{{"in", Value::array({"zq-known-81", 1})}}}, "shop");
  EXPECT_EQ(error.message(), "a ***");
  EXPECT_EQ(error.detail()["in"], Value::array({"***", 1}));
}

TEST(SecretMask, a_quoted_secret_is_masked_in_pieces_of_any_size) {
  SecretMask mask;
  mask.add("/a b'\U0001F600\\%");
  for (const std::string form :
       {R"(\/a b'\ud83d\uDE00\\%)", "%2fa+b%27%F0%9F%98%80%5C%25", R"(/a b\'\U0001f600\\%)",
        R"(/a\ b'"'"'\360\237\230\200\%)", R"(/a b\\'\\xf0\\x9f\\x98\\x80\\\\%)"})
    for (std::size_t size = 1; size <= form.size(); ++size) {
      const std::string text = "%2f\\ " + form + " /a+b\n";
      SecretMask::Stream stream;
      std::string shown;
      for (std::size_t at = 0; at < text.size(); at += size)
        shown += mask.apply(text.substr(at, size), stream, false);
      ASSERT_EQ(shown, "%2f\\ *** /a+b\n") << form << " in pieces of " << size;
    }
}

}  // namespace
}  // namespace p2p
