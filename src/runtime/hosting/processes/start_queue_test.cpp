#include "hosting/processes/start_queue.hpp"

#include <string>

#include <gtest/gtest.h>

#include "testing/manual_clock.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

class StartQueueTest : public testing::Test {
 protected:
  [[nodiscard]] std::shared_ptr<void> enter(const std::string& name, bool first = false) {
    return queue_.enter(
        [this, name] {
          started_ += name;
          return std::shared_ptr<void>(nullptr, [this, name](void*) { ended_ += name; });
        },
        first);
  }

  ManualClock clock_;
  ManualExecutor loop_{clock_};
  StartQueue queue_{loop_, 2};
  std::string started_, ended_;
};

TEST_F(StartQueueTest, the_next_starts_when_one_has_started) {
  auto a = enter("a"), b = enter("b"), c = enter("c"), d = enter("d");
  loop_.run_ready();
  EXPECT_EQ(started_, "ab");
  b.reset();
  EXPECT_EQ(ended_, "b");
  loop_.run_ready();
  EXPECT_EQ(started_, "abc");
  a.reset();
  c.reset();
  loop_.run_ready();
  EXPECT_EQ(started_, "abcd");
}

TEST_F(StartQueueTest, one_that_takes_long_does_not_hold_up_the_others) {
  const auto a = enter("a"), b = enter("b"), c = enter("c"), d = enter("d"), e = enter("e");
  loop_.run_ready();
  EXPECT_EQ(started_, "ab");
  loop_.advance(StartQueue::longest_turn);
  loop_.run_ready();
  EXPECT_EQ(started_, "abcd");
  EXPECT_EQ(ended_, "") << "they go on";
}

TEST_F(StartQueueTest, one_that_gives_up_never_starts) {
  auto a = enter("a"), b = enter("b"), c = enter("c"), d = enter("d");
  loop_.run_ready();
  for (auto* entry : {&a, &b, &c}) entry->reset();
  loop_.run_ready();
  EXPECT_EQ(started_, "abd");
}

TEST_F(StartQueueTest, an_urgent_one_is_next) {
  auto a = enter("a"), b = enter("b");
  loop_.run_ready();
  const auto c = enter("c"), d = enter("d", true);
  a.reset();
  loop_.run_ready();
  EXPECT_EQ(started_, "abd");
}

}  // namespace
}  // namespace p2p
