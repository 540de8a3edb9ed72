#include "deploy/maintenance/restart_timer.hpp"

#include <vector>

#include <gmock/gmock.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

class TimedRestarts : public testing::Test {
 protected:
  using enum RestartTimer::Condition;

  void stay(RestartTimer::Condition condition, std::chrono::seconds time) {
    copy_.condition = condition;
    timer_.observe(copy_, now_);
    now_ += time;
    timer_.observe(copy_, now_);
  }
  /// Returns for how many minutes the copy was unhealthy.
  int minutes_until_restart() {
    int minutes = 0;
    for (; !timer_.is_due(now_) && minutes < 1000; ++minutes) stay(unhealthy, 1min);
    timer_.note_restart(now_);
    return minutes;
  }

  RestartTimer timer_;
  RestartTimer::Copy copy_{.version = "one", .first_pause = 2min};
  Instant now_{};
};

TEST_F(TimedRestarts, only_a_copy_that_is_unhealthy_without_a_break_is_due) {
  for (const auto other : {healthy, starting, unknown, stopped}) {
    stay(unhealthy, 119s);
    EXPECT_FALSE(timer_.is_due(now_));
    stay(other, 5h);
    EXPECT_FALSE(timer_.is_due(now_));
  }
  stay(unhealthy, 2min);
  EXPECT_TRUE(timer_.is_due(now_));
}

TEST_F(TimedRestarts, the_pause_doubles_up_to_an_hour) {
  for (const int minutes : {2, 4, 8, 16, 32, 60, 60}) EXPECT_EQ(minutes_until_restart(), minutes);
}

TEST_F(TimedRestarts, the_pause_outgrows_the_time_after_which_the_copy_is_replaced) {
  copy_.replace_unhealthy = 90min;
  for (const int minutes : {2, 4, 8, 16, 32, 64, 128, 180}) EXPECT_EQ(minutes_until_restart(), minutes);
}

TEST_F(TimedRestarts, a_lasting_recovery_or_a_new_version_resets_the_pause) {
  minutes_until_restart();
  stay(healthy, 9min);
  EXPECT_EQ(minutes_until_restart(), 4);
  stay(healthy, 10min);
  EXPECT_EQ(minutes_until_restart(), 2);
  copy_.version = "";
  stay(unknown, 1min);
  copy_.version = "one";
  EXPECT_EQ(minutes_until_restart(), 4);
  copy_.version = "two";
  EXPECT_EQ(minutes_until_restart(), 2);
}

TEST_F(TimedRestarts, the_turn_lasts_until_the_copy_is_checked_or_stopped) {
  for (const auto end : {healthy, unhealthy, stopped}) {
    minutes_until_restart();
    stay(starting, 50min);
    EXPECT_TRUE(timer_.is_restarting());
    stay(end, 0s);
    EXPECT_FALSE(timer_.is_restarting());
  }
}

TEST_F(TimedRestarts, a_copy_that_does_not_come_back_keeps_its_turn_for_a_while) {
  minutes_until_restart();
  stay(unknown, 9min);
  EXPECT_TRUE(timer_.is_restarting());
  stay(unknown, 1min);
  EXPECT_FALSE(timer_.is_restarting());
}

}  // namespace
}  // namespace p2p
