#include "cluster/slowdown.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

class SlowdownTest : public testing::Test {
 protected:
  /// The factor after `count` timers, each of which is due a second after the last one ran.
  std::int64_t after(int count, gossip::TimePoint delay) {
    for (int i = 0; i < count; ++i) {
      const gossip::TimePoint due = now_ + gossip::seconds_us;
      slowdown_.on_timer(due, now_ = due + delay);
    }
    return slowdown_.factor();
  }

  Slowdown slowdown_;
  gossip::TimePoint now_ = 0;
};

TEST_F(SlowdownTest, short_delays_change_nothing) { EXPECT_EQ(after(100, Slowdown::late - 1), 1); }

TEST_F(SlowdownTest, a_suspended_process_continues_at_normal_speed) {
  after(1, 3600 * gossip::seconds_us);
  slowdown_.on_timer(2 * gossip::seconds_us, now_);
  EXPECT_EQ(slowdown_.factor(), 1);
}

TEST_F(SlowdownTest, the_factor_rises_quickly_to_its_limit_and_falls_gradually) {
  EXPECT_EQ(after(2, Slowdown::late), 2);
  EXPECT_EQ(after(2, Slowdown::late), 8);
  EXPECT_EQ(after(100, Slowdown::late), 8);
  EXPECT_EQ(after(3, 0), 7);
  EXPECT_EQ(after(18, 0), 1);
}

}  // namespace
}  // namespace p2p
