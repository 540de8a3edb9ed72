#include "events/delivery_history.hpp"

#include <random>

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct Deliveries : testing::Test {
  using enum FailedDelivery::Kind;
  void fail(FailedDelivery::Kind kind, int times = 1) {
    for (int i = 0; i < times; ++i) history.fail({kind, kind == missed ? "missed" : "rejected", "why"}, now);
  }
  [[nodiscard]] std::string problem() const {
    const FailedDelivery* const failure = history.problem(now);
    return failure == nullptr ? "" : failure->cause;
  }
  DeliveryHistory history;
  Instant now = Instant() + 1s;
};

TEST_F(Deliveries, three_rejections_in_a_row_are_a_problem_until_a_success) {
  fail(rejected, 2);
  EXPECT_EQ(problem(), "");
  fail(rejected);
  EXPECT_EQ(problem(), "rejected");
  history.succeed();
  EXPECT_EQ(problem(), "");
}

TEST_F(Deliveries, a_problem_ends_without_events_and_returns_with_the_next_rejection) {
  fail(rejected, 3);
  now += 1h;
  EXPECT_EQ(problem(), "");
  fail(rejected);
  EXPECT_EQ(problem(), "rejected");
}

TEST_F(Deliveries, successes_in_between_do_not_hide_rejections) {
  for (int i = 0; i < 3; ++i) {
    fail(rejected);
    history.succeed();
  }
  EXPECT_EQ(problem(), "rejected");
  now += 5min;
  EXPECT_EQ(problem(), "");
}

TEST_F(Deliveries, a_subscriber_that_is_down_is_a_problem_after_the_time_of_a_restart_until_it_returns) {
  history.set_running(false);
  fail(missed, 1000);
  now += 29s;
  EXPECT_EQ(problem(), "");
  now += 24h;
  EXPECT_EQ(problem(), "missed");
  history.set_running(true);
  EXPECT_EQ(problem(), "");
}

TEST_F(Deliveries, a_running_subscriber_is_a_problem_only_if_it_keeps_missing_events) {
  fail(missed, 3);
  now += 1min;
  EXPECT_EQ(problem(), "");
  fail(missed);
  EXPECT_EQ(problem(), "missed");
}

TEST_F(Deliveries, every_failure_is_counted_in_a_line_and_lines_are_a_minute_apart) {
  std::mt19937 random(96);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test must be repeatable
  std::uint64_t logged = 0, combined = 0;
  Instant last_line = now - 1min;
  for (int step = 0; step < 10'000; ++step) {
    now += std::chrono::seconds(random() % 10);
    if (random() % 3 == 0) history.succeed();
    if (random() % 4 == 0) fail(random() % 2 == 0 ? missed : rejected);
    const auto line = history.take_line(rejected, now);
    if (!line) continue;
    ASSERT_GE(now - std::exchange(last_line, now), 1min);
    logged += line->count;
    combined += line->count > 1 ? 1U : 0U;
  }
  if (const auto rest = history.take_line(rejected, Instant::max())) logged += rest->count;
  EXPECT_EQ(logged, history.failures(rejected));
  EXPECT_GT(combined, 0U);
}

}  // namespace
}  // namespace p2p
