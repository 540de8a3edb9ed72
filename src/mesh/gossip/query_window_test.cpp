#include "gossip/query_window.hpp"

#include <gtest/gtest.h>

namespace p2p::gossip {
namespace {

TEST(QueryWindow, a_query_is_identified_by_its_time_and_id) {
  QueryWindow window;
  EXPECT_TRUE(window.add(5, 1, 6));
  EXPECT_FALSE(window.add(5, 1, 6));
  EXPECT_TRUE(window.add(5, 2, 6));
  EXPECT_TRUE(window.add(6, 1, 7));
}

TEST(QueryWindow, a_query_that_is_too_old_counts_as_seen) {
  QueryWindow window;
  ASSERT_TRUE(window.add(1'000, 1, 1'001));
  EXPECT_FALSE(window.add(488, 1, 1'001));
  EXPECT_TRUE(window.add(489, 1, 1'001));
}

TEST(QueryWindow, over_4096_the_oldest_are_removed_and_not_accepted_again) {
  QueryWindow window;
  for (std::uint32_t id = 1; id <= 5'000; ++id) ASSERT_TRUE(window.add(7, id, 8));
  EXPECT_FALSE(window.add(7, 1, 8));
  EXPECT_FALSE(window.add(7, 5'000, 8));
  EXPECT_TRUE(window.add(8, 1, 9));
}

}  // namespace
}  // namespace p2p::gossip
