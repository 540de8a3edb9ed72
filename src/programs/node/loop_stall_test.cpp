#include "node/loop_stall.hpp"

#include <vector>

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

const Instant stall_begin{1000s};

TEST(LoopStall, reports_nothing_while_the_loop_runs) {
  LoopStall stall;
  EXPECT_FALSE(stall.update(stall_begin, 0s));
  EXPECT_FALSE(stall.update(stall_begin + 2s, 2s));
}

TEST(LoopStall, reports_a_stall_at_once_then_at_growing_intervals_and_at_its_end) {
  LoopStall stall;
  std::vector<std::chrono::nanoseconds> reported;
  for (auto kept = 0ms; kept <= 45min; kept += 250ms)
    if (const auto report = stall.update(stall_begin + kept, kept)) {
      EXPECT_FALSE(report->over);
      reported.push_back(report->time);
    }
  EXPECT_EQ(reported, (std::vector<std::chrono::nanoseconds>{2250ms, 10s, 60s, 10min, 20min, 30min, 40min}));
  const auto end = stall.update(stall_begin + 45min + 1s, 400ms);
  ASSERT_TRUE(end);
  EXPECT_TRUE(end->over);
  EXPECT_EQ(end->time, 45min + 600ms) << "until it turned, not until it was looked at";
  EXPECT_FALSE(stall.update(stall_begin + 46min, 0s));
}

TEST(LoopStall, each_stall_is_measured_from_its_own_start) {
  LoopStall stall;
  (void)stall.update(stall_begin, 70s);
  (void)stall.update(stall_begin + 1s, 0s);
  const auto second = stall.update(stall_begin + 4s, 3s);
  ASSERT_TRUE(second);
  EXPECT_EQ(second->time, 3s);
  EXPECT_TRUE(stall.update(stall_begin + 11s, 10s)) << "its own ten seconds";
}

}  // namespace
}  // namespace p2p
