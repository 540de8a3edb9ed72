#include "base/log/log_deduplicator.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using std::chrono::seconds;

const WallTime start{seconds(1'800'000'000)};

TEST(LogDeduplicator, the_first_of_equal_lines_is_written_and_the_rest_of_the_minute_counted) {
  LogDeduplicator fold;
  EXPECT_TRUE(fold.admit("Http", "full", start));
  for (int i = 0; i < 5; ++i) EXPECT_FALSE(fold.admit("Http", "full", start + seconds(i)));
  EXPECT_TRUE(fold.take_summaries(start + seconds(59)).empty());
  const auto due = fold.take_summaries(start + seconds(60));
  ASSERT_EQ(due.size(), 1u);
  EXPECT_EQ(due[0].logger, "Http");
  EXPECT_EQ(due[0].message, "full");
  EXPECT_EQ(due[0].suppressed, 5u);
  EXPECT_TRUE(fold.take_summaries(start + seconds(61)).empty()) << "reported once";
  EXPECT_TRUE(fold.admit("Http", "full", start + seconds(61)));
}

TEST(LogDeduplicator, lines_of_another_logger_or_with_another_text_are_counted_separately) {
  LogDeduplicator fold;
  EXPECT_TRUE(fold.admit("Http", "full", start));
  EXPECT_TRUE(fold.admit("Audit", "full", start));
  EXPECT_TRUE(fold.admit("Http", "full again", start));
}

TEST(LogDeduplicator, a_line_that_occurs_once_has_no_summary) {
  LogDeduplicator fold;
  EXPECT_EQ(fold.next_summary(), std::nullopt);
  EXPECT_TRUE(fold.admit("Http", "once", start));
  EXPECT_EQ(fold.next_summary(), start + LogDeduplicator::window);
  EXPECT_TRUE(fold.take_summaries(start + seconds(60)).empty());
  EXPECT_EQ(fold.next_summary(), std::nullopt);
}

TEST(LogDeduplicator, over_its_capacity_new_lines_are_written_without_counting) {
  LogDeduplicator fold;
  for (std::size_t i = 0; i < LogDeduplicator::max_messages; ++i)
    EXPECT_TRUE(fold.admit("a", std::to_string(i), start));
  EXPECT_TRUE(fold.admit("a", "one more", start));
  EXPECT_TRUE(fold.admit("a", "one more", start));
  EXPECT_FALSE(fold.admit("a", "0", start));
}

TEST(LogDeduplicator, a_clock_set_back_suppresses_nothing) {
  LogDeduplicator fold;
  EXPECT_TRUE(fold.admit("a", "x", start));
  EXPECT_TRUE(fold.admit("a", "x", start - seconds(3600)));
}

}  // namespace
}  // namespace p2p
