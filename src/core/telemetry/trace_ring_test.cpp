#include <gtest/gtest.h>

#include "telemetry/trace_reader.hpp"

namespace p2p {
namespace {

TracedCall numbered(std::uint64_t number) {
  TracedCall call;
  call.span = number;
  return call;
}

TEST(TraceRing, the_last_thousand_are_kept_and_the_newest_comes_first) {
  TraceRing ring;
  EXPECT_TRUE(ring.all().empty());
  for (std::uint64_t i = 1; i <= 3; ++i) ring.add(numbered(i));
  EXPECT_EQ(ring.all().front().span, 3U);
  EXPECT_EQ(ring.all().back().span, 1U);
  for (std::uint64_t i = 4; i <= 2500; ++i) ring.add(numbered(i));
  const auto all = ring.all();
  ASSERT_EQ(all.size(), TraceRing::capacity);
  EXPECT_EQ(all.front().span, 2500U);
  EXPECT_EQ(all.back().span, 1501U);
}

TEST(TraceRing, all_calls_are_kept_up_to_a_rate_and_then_one_of_64_traces) {
  TraceRing ring;
  const Instant now{std::chrono::seconds(100)};
  for (std::uint32_t i = 0; i < TraceRing::max_unsampled_per_second; ++i)
    EXPECT_TRUE(ring.should_keep(1, now));
  EXPECT_FALSE(ring.should_keep(1, now));
  EXPECT_TRUE(ring.should_keep(128, now)) << "every node chooses this one";
  EXPECT_TRUE(ring.should_keep(1, now + std::chrono::seconds(1)));
}

TEST(TraceRing, a_reader_gets_what_was_added_since_and_the_number_of_other_calls) {
  TraceRing first, second;
  first.add(numbered(1));
  first.leave_out();
  TraceReader reader({&first, &second});
  EXPECT_TRUE(reader.read(10).calls.empty());
  first.add(numbered(2));
  first.add(numbered(3));
  second.add(numbered(4));
  second.leave_out();
  TraceReader::Calls found = reader.read(10);
  ASSERT_EQ(found.calls.size(), 3U);
  EXPECT_EQ(found.calls.front().span, 2U);
  EXPECT_EQ(found.calls.back().span, 4U);
  EXPECT_EQ(found.others, 1U);
  for (std::uint64_t i = 5; i < 2505; ++i) first.add(numbered(i));
  found = reader.read(10);
  ASSERT_EQ(found.calls.size(), 10U);
  EXPECT_EQ(found.calls.front().span, 2495U);
  EXPECT_EQ(found.calls.back().span, 2504U);
  EXPECT_EQ(found.others, 2490U);
  EXPECT_EQ(reader.read(10).others, 0U);
}

}  // namespace
}  // namespace p2p
