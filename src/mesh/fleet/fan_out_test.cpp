#include "fleet/fan_out.hpp"

#include <algorithm>
#include <random>

#include <gtest/gtest.h>

#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

struct FanOutTest : testing::Test {
  /// `at_once(index)`: whether that node responds inside the call that starts it.
  void start(std::size_t count, const FanOutRules& rules,
             const std::function<bool(std::size_t)>& at_once = {}) {
    std::vector<std::string> nodes(count);
    for (std::size_t i = 0; i < count; ++i) nodes[i] = "web-" + std::to_string(i);
    rows.reset();
    starts.assign(count, 0);
    fan_out(
        loop, std::move(nodes), rules,
        [this, at_once](std::size_t index, const std::string&, NodeDone done) {
          ++starts[index];
          if (at_once && at_once(index)) return done(Value(1));
          running.push_back(std::move(done));
        },
        [this](std::vector<FanOutRow> all) {
          EXPECT_FALSE(rows) << "it ends once";
          rows = std::move(all);
        });
  }
  void respond(std::size_t which, Result<Value> result) {
    NodeDone done = std::move(running[which]);
    running.erase(running.begin() + static_cast<std::ptrdiff_t>(which));
    done(std::move(result));
  }

  ManualClock clock;
  ManualExecutor loop{clock};
  std::vector<NodeDone> running;
  std::vector<int> starts;
  std::optional<std::vector<FanOutRow>> rows;
};

TEST_F(FanOutTest, every_node_gets_one_row_and_no_more_than_a_batch_runs) {
  for (unsigned seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(seed);
    std::minstd_rand random(seed);
    const auto below = [&](std::size_t limit) { return static_cast<std::uint32_t>(random() % limit); };
    FanOutRules rules{.batch = {1 + below(5)}};
    if (below(2) == 0) rules.max_failures = Batch{below(3)};
    const std::size_t count = below(20);
    start(count, rules, [&](std::size_t) { return below(4) == 0; });
    std::size_t failures = 0;
    while (!running.empty()) {
      ASSERT_LE(running.size(), rules.batch.number);
      const auto started = std::ranges::count(starts, 1);
      const bool fails = below(4) == 0;
      failures += fails ? 1 : 0;
      respond(below(running.size()), fails ? fail(Errc::timeout, "late") : Result<Value>(Value(1)));
      if (failures > rules.allowed_failures(count)) ASSERT_EQ(std::ranges::count(starts, 1), started);
    }
    ASSERT_TRUE(rows);
    ASSERT_EQ(rows->size(), count);
    for (std::size_t i = 0; i < count; ++i) {
      EXPECT_EQ((*rows)[i].node, "web-" + std::to_string(i));
      EXPECT_EQ(starts[i], (*rows)[i].outcome == "cancelled" ? 0 : 1);
    }
    EXPECT_EQ(std::ranges::count(*rows, "timeout", &FanOutRow::outcome), failures);
  }
}

TEST_F(FanOutTest, after_its_time_limit_it_starts_no_node_and_waits_for_the_running_ones) {
  start(3, {.batch = {1}, .total_timeout = std::chrono::seconds(10)});
  loop.advance(std::chrono::seconds(10));
  EXPECT_FALSE(rows);
  respond(0, Value(1));
  ASSERT_TRUE(rows);
  EXPECT_TRUE((*rows)[0].ok());
  EXPECT_EQ(starts, (std::vector{1, 0, 0}));
}

TEST_F(FanOutTest, it_ends_without_a_callback_when_the_running_nodes_are_discarded) {
  start(3, {.total_timeout = std::chrono::seconds(10)});
  running.clear();
  EXPECT_FALSE(rows);
  EXPECT_EQ(loop.timers(), 0U);
}

}  // namespace
}  // namespace p2p
