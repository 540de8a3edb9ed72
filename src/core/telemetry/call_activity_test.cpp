#include "telemetry/call_activity.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct CallActivityTest : testing::Test {
  void run(CallStats::MethodId id, int calls, std::int64_t duration_ns = 900) {
    for (int i = 0; i < calls; ++i) {
      if (table.loop(0).begin(id)) table.loop(0).add_duration(id, duration_ns);
      table.loop(0).end_ok(id);
    }
  }
  /// Ticks for each second that passes.
  void pass(std::chrono::seconds time) {
    for (auto left = time; left > 0s; left -= 1s) activity.tick(now += 1s);
  }

  CallStatsTable table{2};
  CallStats::MethodId greet = table.id_of("hello", "greet"), watch = table.id_of("system", "get_activity");
  CallActivity activity{table, {{"system", "get_activity"}}};
  Instant now{1h};
};

TEST_F(CallActivityTest, rates_are_of_the_last_seconds) {
  run(greet, 1000);
  activity.tick(now);
  EXPECT_EQ(activity.read(now).per_second, 0) << "calls before the first tick have no known time";
  run(greet, 40);
  for (int i = 0; i < 10; ++i) table.loop(1).count_refused(greet, Errc::forbidden);
  pass(5s);
  EXPECT_EQ(activity.read(now).per_second, 10);
  EXPECT_EQ(activity.read(now).errors_per_second, 2);
  pass(5s);
  EXPECT_EQ(activity.read(now).per_second, 0);
  EXPECT_EQ(activity.read(now).errors_per_second, 0);
  EXPECT_FALSE(activity.read(now).has_durations);
}

TEST_F(CallActivityTest, a_quiet_node_has_the_durations_of_all_its_calls) {
  activity.tick(now);
  run(greet, 20);
  run(greet, 20, 40'000'000);
  pass(1s);
  const CallActivity::Figures figures = activity.read(now);
  ASSERT_TRUE(figures.has_durations);
  EXPECT_DOUBLE_EQ(figures.median_ms, 0.001);
  EXPECT_GT(figures.p95_ms, 25);
  EXPECT_LE(figures.p95_ms, 50);
}

TEST_F(CallActivityTest, calls_that_watch_the_node_do_not_count) {
  activity.tick(now);
  (void)table.loop(0).begin(greet);
  (void)table.loop(0).begin(watch);
  run(watch, 50);
  pass(1s);
  const CallActivity::Figures figures = activity.read(now);
  EXPECT_EQ(figures.running, 1U);
  EXPECT_EQ(figures.per_second, 0);
  EXPECT_FALSE(figures.has_durations);
}

}  // namespace
}  // namespace p2p
