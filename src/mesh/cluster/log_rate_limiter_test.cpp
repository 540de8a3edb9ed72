#include "cluster/log_rate_limiter.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using LineTurn = LogRateLimiter::Decision;

TEST(LogRateLimiter, lines_over_the_limit_are_counted_and_reported_after_the_minute) {
  LogRateLimiter budget;
  for (std::size_t i = 1; i < LogRateLimiter::max_lines; ++i) EXPECT_EQ(budget.next(2, 7), LineTurn::write);
  EXPECT_EQ(budget.next(2, 8), LineTurn::write_last);
  for (int i = 0; i < 40; ++i) EXPECT_EQ(budget.next(2, 9), LineTurn::suppress);
  EXPECT_EQ(budget.next(3, 9), LineTurn::write) << "each kind has its own";
  EXPECT_EQ(budget.take_suppressed(2, 6 + LogRateLimiter::window), 0U);
  EXPECT_EQ(budget.take_suppressed(2, 7 + LogRateLimiter::window), 40U);
  EXPECT_EQ(budget.take_suppressed(2, 8 + LogRateLimiter::window), 0U) << "once";
  EXPECT_EQ(budget.next(2, 8 + LogRateLimiter::window), LineTurn::write);
}

TEST(LogRateLimiter, a_minute_below_the_limit_reports_nothing) {
  LogRateLimiter budget;
  EXPECT_EQ(budget.next(0, 0), LineTurn::write);
  EXPECT_EQ(budget.take_suppressed(0, LogRateLimiter::window), 0U);
}

}  // namespace
}  // namespace p2p
