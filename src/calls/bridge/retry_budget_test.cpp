#include "bridge/retry_budget.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

int taken(RetryBudget& budget, Instant now) {
  int count = 0;
  while (count < 1000 && budget.try_take(now)) ++count;
  return count;
}

TEST(RetryBudget, is_at_least_ten) {
  RetryBudget budget;
  const Instant now(1h);
  EXPECT_EQ(taken(budget, now), 10);
  EXPECT_EQ(taken(budget, now + 9s), 0);
  EXPECT_EQ(taken(budget, now + 10s), 10);
}

TEST(RetryBudget, is_a_tenth_of_the_calls_of_the_last_ten_seconds) {
  RetryBudget budget;
  const Instant now(1h);
  for (int i = 0; i < 1000; ++i) budget.count_call(now + std::chrono::milliseconds(i * 9));
  EXPECT_EQ(taken(budget, now + 9s), 100);
  EXPECT_EQ(taken(budget, now + 1000s), 10) << "all of them are long ago";
}

}  // namespace
}  // namespace p2p
