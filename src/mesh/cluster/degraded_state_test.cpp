#include "cluster/degraded_state.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

const Instant start_time{1000s};

DegradedReasons of(std::initializer_list<DegradedReason> some) {
  DegradedReasons all;
  for (const DegradedReason reason : some) all.add(reason);
  return all;
}

TEST(DegradedState, is_reported_at_once_and_ends_three_seconds_after_the_last_occurrence) {
  DegradedState state;
  EXPECT_TRUE(state.update(start_time, {}).empty());
  EXPECT_EQ(state.update(start_time + 1s, of({DegradedReason::loop})).text(), "loop");
  EXPECT_EQ(state.update(start_time + 3900ms, {}).text(), "loop");
  EXPECT_TRUE(state.update(start_time + 4s, {}).empty());
}

TEST(DegradedState, continues_if_the_reason_recurs) {
  DegradedState state;
  (void)state.update(start_time, of({DegradedReason::mem}));
  (void)state.update(start_time + 2s, of({DegradedReason::mem}));
  EXPECT_EQ(state.update(start_time + 4900ms, {}).text(), "mem");
  EXPECT_TRUE(state.update(start_time + 5s, {}).empty());
}

TEST(DegradedState, reasons_are_listed_by_severity_and_end_separately) {
  DegradedState state;
  EXPECT_EQ(state
                .update(start_time, of({DegradedReason::sampler, DegradedReason::fd, DegradedReason::mem,
                                        DegradedReason::loop}))
                .text(),
            "loop,mem,fd,sampler");
  EXPECT_EQ(state.update(start_time + 3s, of({DegradedReason::fd})).text(), "fd");
}

TEST(DegradedState, without_a_reason_it_is_empty_from_the_start) {
  DegradedState state;
  EXPECT_TRUE(state.update(Instant{}, {}).empty());
}

}  // namespace
}  // namespace p2p
