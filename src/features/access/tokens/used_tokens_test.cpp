#include "access/tokens/used_tokens.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using std::chrono::seconds;

TEST(UsedTokens, a_token_is_accepted_once_during_its_validity) {
  UsedTokens used(seconds(90));
  const Instant start{};
  EXPECT_TRUE(used.use("a", start));
  EXPECT_EQ(used.use("a", start + seconds(89)).error().code(), Errc::unauthenticated);
  EXPECT_TRUE(used.use("b", start + seconds(89)));
  EXPECT_TRUE(used.use("a", start + seconds(90))) << "forgotten: it has expired long ago";
}

TEST(UsedTokens, a_full_table_refuses_new_tokens_instead_of_forgetting_old_ones) {
  UsedTokens used(seconds(90));
  for (std::size_t i = 0; i < UsedTokens::max_tokens; ++i)
    EXPECT_TRUE(used.use(std::to_string(i), Instant{}));
  EXPECT_EQ(used.use("one more", Instant{}).error().code(), Errc::overloaded);
  EXPECT_EQ(used.use("0", Instant{}).error().code(), Errc::unauthenticated);
  EXPECT_TRUE(used.use("one more", Instant{} + seconds(90)));
}

}  // namespace
}  // namespace p2p
