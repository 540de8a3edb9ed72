#include "node/machine_usage.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

TEST(MachineUsage, come_from_the_last_sample_with_its_age) {
  ServiceMetrics cells;
  EXPECT_FALSE(MachineUsage::read(cells, Instant(10s)));
  ServiceMetrics::MetricList& system = cells.metrics_of("system");
  system.cell("cpu_percent_hundredths", true).value = 1234;
  system.cell("memory_percent_hundredths", true).value = 5;
  EXPECT_FALSE(MachineUsage::read(cells, Instant(10s))) << "nothing was sampled yet";
  system.cell("sampled_at_monotonic_ms", true).value = 9'500;
  const auto figures = MachineUsage::read(cells, Instant(10s));
  ASSERT_TRUE(figures);
  EXPECT_DOUBLE_EQ(figures->cpu_percent, 12.34);
  EXPECT_DOUBLE_EQ(figures->memory_percent, 0.05);
  EXPECT_EQ(figures->age, 500ms);
}

}  // namespace
}  // namespace p2p
