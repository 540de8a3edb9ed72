#include "telemetry/span_queue.hpp"

#include <gtest/gtest.h>

#include "telemetry/trace_sampler.hpp"

namespace p2p {
namespace {

TracedCall span_of(std::uint64_t number) {
  TracedCall call;
  call.span = number;
  return call;
}

TEST(SpanQueue, gives_the_oldest_batch_first_and_drops_what_has_no_room) {
  SpanQueue queue(3, 2);
  int batches = 0;
  queue.on_batch([&batches] { ++batches; });
  for (const std::uint64_t number : {1U, 2U, 3U, 4U}) queue.add(span_of(number));
  EXPECT_EQ(batches, 1);
  EXPECT_EQ(queue.dropped(), 1U);
  const auto first = queue.take_batch();
  ASSERT_EQ(first.size(), 2U);
  EXPECT_EQ(first[0].span, 1U);
  EXPECT_EQ(queue.take_batch().at(0).span, 3U);
  EXPECT_TRUE(queue.take_batch().empty());
}

TEST(TraceSampler, follows_the_client_unless_it_is_told_not_to) {
  EXPECT_TRUE(TraceSampler{}.samples(1, std::nullopt));
  EXPECT_FALSE(TraceSampler{}.samples(1, false));
  EXPECT_TRUE((TraceSampler{.ratio = 0}.samples(1, true)));
  EXPECT_FALSE((TraceSampler{.ratio = 0, .follows_parent = false}.samples(0, true)));
}

TEST(TraceSampler, chooses_by_the_trace_id) {
  const TraceSampler quarter{.ratio = 0.25};
  EXPECT_TRUE(quarter.samples(0x3f00000000000000, std::nullopt));
  EXPECT_FALSE(quarter.samples(0x4000000000000000, std::nullopt));
}

}  // namespace
}  // namespace p2p
