#include "base/memory/memory_budget.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

constexpr std::size_t mib = std::size_t{1} << 20;

TEST(MemoryBudget, has_room_for_everything_until_a_limit_is_set) {
  MemoryBudget budget;
  EXPECT_TRUE(budget.has_room(1000 * mib));
  EXPECT_TRUE(budget.can_fit(1000 * mib));
}

TEST(MemoryBudget, small_messages_go_on_while_large_ones_are_refused) {
  MemoryBudget budget;
  budget.set_limit(20 * mib);
  budget.update(0, 15 * mib);
  EXPECT_TRUE(budget.has_room(5 * mib));
  EXPECT_FALSE(budget.has_room(6 * mib));
  EXPECT_TRUE(budget.has_room(MemoryBudget::small_message));
  budget.update(15 * mib, 0);
  EXPECT_TRUE(budget.has_room(20 * mib));
  EXPECT_EQ(budget.waiting(), 0U);
}

TEST(MemoryBudget, an_error_says_whether_it_helps_to_try_again) {
  MemoryBudget budget;
  budget.set_limit(20 * mib);
  budget.set_limit(5 * mib);  // memory has become short
  const Error later = budget.refuse(10 * mib);
  EXPECT_EQ(later.code(), Errc::overloaded);
  EXPECT_EQ(later.detail()["retry_after"], Value(1));
  EXPECT_EQ(budget.refuse(21 * mib).code(), Errc::too_large);
  EXPECT_EQ(budget.refused(), 2U);
}

TEST(MemoryBudget, a_quarter_of_the_free_memory_may_wait) {
  MemoryBudget budget;
  budget.update(0, 20 * mib);
  budget.set_free_memory(100 * mib);
  EXPECT_EQ(budget.limit(), 30 * mib);
}

}  // namespace
}  // namespace p2p
