#include "base/text/text_encoding.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::string_view_literals;

TEST(TextEncoding, a_byte_order_mark_is_not_part_of_the_text) {
  EXPECT_EQ(without_byte_order_mark("\xEF\xBB\xBFkey"), "key");
  EXPECT_EQ(without_byte_order_mark("key\xEF\xBB\xBF"), "key\xEF\xBB\xBF");
  EXPECT_EQ(without_byte_order_mark(""), "");
}

TEST(TextEncoding, utf16_is_recognised_and_random_bytes_are_not) {
  EXPECT_TRUE(is_utf16("\xFF\xFEk\0e\0y\0"sv));
  EXPECT_TRUE(is_utf16("\xFE\xFF\0k\0e\0y"sv));
  EXPECT_FALSE(is_utf16("\xFF\xFE\x8a\x11\x90\x7c\x21\x05"sv));
  EXPECT_FALSE(is_utf16("key"));
}

TEST(TextEncoding, an_error_names_the_encoding_or_the_byte) {
  EXPECT_EQ(encoding_error("caf\xC3\xA9"), "");
  EXPECT_EQ(encoding_error("\xFF\xFEk\0"sv), "is UTF-16 text; save it as UTF-8");
  EXPECT_TRUE(encoding_error("caf\xE9").starts_with("is not UTF-8 text (byte 4 is 0xE9)"));
}

}  // namespace
}  // namespace p2p
