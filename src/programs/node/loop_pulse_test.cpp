#include "node/loop_pulse.hpp"

#include <gtest/gtest.h>

#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

TEST(LoopPulse, is_always_recent_while_the_loop_runs) {
  ManualClock clock;
  ManualExecutor loop(clock);
  LoopPulse pulse(loop);
  pulse.start();
  loop.advance(60s);
  EXPECT_LE(pulse.time_since_beat(), LoopPulse::interval);
}

TEST(LoopPulse, measures_how_long_the_loop_is_blocked_and_resets_when_it_continues) {
  ManualClock clock;
  ManualExecutor loop(clock);
  LoopPulse pulse(loop);
  pulse.start();
  clock.advance(7s);
  EXPECT_EQ(pulse.time_since_beat(), 7s);
  loop.run_ready();
  EXPECT_EQ(pulse.time_since_beat(), 0s);
}

TEST(LoopPulse, starts_at_zero) {
  ManualClock clock;
  ManualExecutor loop(clock);
  const LoopPulse pulse(loop);
  EXPECT_EQ(pulse.time_since_beat(), 0s);
}

}  // namespace
}  // namespace p2p
