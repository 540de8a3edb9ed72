#include <random>

#include <gtest/gtest.h>
#include <p2p/detail/base64.hpp>

namespace p2p::detail {
namespace {

TEST(Base64, encodes_the_examples_of_rfc_4648) {
  EXPECT_EQ(to_base64(""), "");
  EXPECT_EQ(to_base64("f"), "Zg==");
  EXPECT_EQ(to_base64("fo"), "Zm8=");
  EXPECT_EQ(to_base64("foobar"), "Zm9vYmFy");
}

TEST(Base64, any_bytes_come_back_unchanged) {
  std::minstd_rand random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the same cases in every run
  for (std::string bytes; bytes.size() < 300; bytes += static_cast<char>(random())) {
    std::string decoded = "before";
    ASSERT_TRUE(append_from_base64(to_base64(bytes), decoded));
    EXPECT_EQ(decoded, "before" + bytes);
    EXPECT_EQ(size_from_base64(to_base64(bytes)), bytes.size());
  }
}

TEST(Base64, invalid_text_appends_nothing) {
  for (const char* text : {"Zg", "Zg=", "Zh==", "Zm9=", "Z===", "====", "Zg==Zg==", "Zm9\n", "Zm-_"}) {
    std::string decoded = "before";
    EXPECT_FALSE(append_from_base64(text, decoded)) << text;
    EXPECT_EQ(decoded, "before");
  }
}

}  // namespace
}  // namespace p2p::detail
