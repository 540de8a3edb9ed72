#include "control/call_history.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

TEST(CallHistory, keeps_an_hour_and_spreads_calls_over_the_time_of_a_blocked_loop) {
  CallStatsTable table;
  CallHistory history(table, Instant{}, WallTime{});
  for (int i = 0; i < 20; ++i) table.loop(0).end_ok(table.id_of("shop", "buy"));
  history.tick(Instant{} + 20s);
  const Value busy = Value::array({1.0, 0.0, 0.0});
  EXPECT_EQ(history.read("shop", 360, 1), Value::array({busy, busy}));
  history.tick(Instant{} + 40s);
  EXPECT_EQ(history.read("", 360, 4)[0][0], Value(0.5));
  history.tick(Instant{} + 3610s);
  const Value hour = history.read("shop", 1000, 1);
  ASSERT_EQ(hour.size(), 360U);
  EXPECT_EQ(hour[359], busy);
  EXPECT_EQ(hour[358][0], Value(0.0));
}

TEST(ActivitySum, adds_rates_takes_the_highest_latency_and_leaves_gaps) {
  ActivitySum sum(3);
  sum.add(Value::array({Value::array({1, 0, 5}), Value::array({2, 0, 0})}));
  sum.add(Value::array({Value::array({3, 1, 4}), "invalid"}));
  EXPECT_EQ(sum.series()["calls_per_second"], Value::array({nullptr, 2.0, 4.0}));
  EXPECT_EQ(sum.series()["p95_ms"], Value::array({nullptr, nullptr, 5.0}));
}

}  // namespace
}  // namespace p2p
