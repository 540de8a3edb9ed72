#include "cli/commands/machines/history_chart.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(Sparkline, keeps_peaks_and_gaps_when_it_is_narrowed) {
  const Value values = Value::array({0, 100, Value(), Value(), 50.0, Value(), "text"});
  EXPECT_EQ(sparkline(values, 100, 7), "▁█  ▅  ");
  EXPECT_EQ(sparkline(values, 100, 4), "█ ▅ ");
  EXPECT_EQ(sparkline(Value::array({0, 0}), 0, 4), "▁▁");
}

}  // namespace
}  // namespace p2p
