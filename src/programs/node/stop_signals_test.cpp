#include "node/stop_signals.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using Action = StopSignals::Action;

constexpr Instant at{std::chrono::seconds(100)};
constexpr std::chrono::milliseconds moment{1};

TEST(StopSignals, the_second_one_ends_the_node_at_once) {
  StopSignals signals;
  EXPECT_EQ(signals.receive(SIGTERM, at, false), Action::stop);
  EXPECT_EQ(signals.receive(SIGINT, at + moment, true), Action::end_at_once);
  EXPECT_EQ(signals.receive(SIGTERM, at + StopSignals::window, true), Action::end_at_once);
}

TEST(StopSignals, a_quick_repetition_counts_unless_timeout_has_sent_it) {
  StopSignals signals;
  EXPECT_EQ(signals.receive(SIGTERM, at, false), Action::stop);
  EXPECT_EQ(signals.receive(SIGTERM, at + moment, true), Action::end_soon);
  EXPECT_EQ(signals.receive(SIGCONT, at + moment, true), Action::stay);
  EXPECT_EQ(signals.receive(SIGTERM, at + moment, true), Action::none) << "in whichever order they are read";
}

}  // namespace
}  // namespace p2p
