#include "base/time/backoff.hpp"

#include <chrono>
#include <limits>

#include <gtest/gtest.h>

namespace p2p {
namespace {

constexpr Backoff up_to_fifteen{std::chrono::seconds(1), std::chrono::seconds(15)};

TEST(Backoff, pauses_double_up_to_the_longest_whether_failures_are_counted_or_the_last_pause_is_kept) {
  std::chrono::seconds last{0};
  std::uint64_t failures = 0;
  for (const int expected : {1, 2, 4, 8, 15, 15}) {
    last = up_to_fifteen.after(last);
    EXPECT_EQ(last.count(), expected);
    EXPECT_EQ(up_to_fifteen.pause(failures++).count(), expected);
  }
}

TEST(Backoff, no_number_of_failures_overflows) {
  EXPECT_EQ(up_to_fifteen.pause(64).count(), 15);
  EXPECT_EQ(up_to_fifteen.pause(std::numeric_limits<std::uint64_t>::max()).count(), 15);
}

TEST(Backoff, the_longest_pause_also_limits_the_first) {
  constexpr Backoff limited{std::chrono::seconds(10), std::chrono::seconds(3)};
  EXPECT_EQ(limited.pause(0).count(), 3);
  EXPECT_EQ(limited.after({}).count(), 3);
}

}  // namespace
}  // namespace p2p
