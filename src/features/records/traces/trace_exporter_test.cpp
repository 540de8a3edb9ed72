#include "records/traces/trace_exporter.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(TraceExporter, waits_longer_after_each_failure_and_half_a_minute_at_most) {
  using std::chrono::milliseconds;
  EXPECT_EQ(TraceExporter::retry_delay(1, 0), milliseconds(500));
  EXPECT_EQ(TraceExporter::retry_delay(1, 1), milliseconds(1'000));
  EXPECT_EQ(TraceExporter::retry_delay(3, 1), milliseconds(4'000));
  EXPECT_EQ(TraceExporter::retry_delay(1'000, 1), milliseconds(30'000));
}

}  // namespace
}  // namespace p2p
