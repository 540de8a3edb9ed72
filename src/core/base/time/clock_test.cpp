#include "base/time/clock.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

WallTime at(std::chrono::milliseconds since_1970) { return WallTime(since_1970); }

TEST(Clock, writes_times_in_utc_with_milliseconds) {
  EXPECT_EQ(rfc3339(at(0ms)), "1970-01-01T00:00:00.000Z");
  EXPECT_EQ(rfc3339(at(1795326755637ms)), "2026-11-22T05:52:35.637Z");
  EXPECT_EQ(rfc3339(at(951782399999ms)), "2000-02-28T23:59:59.999Z");
  EXPECT_EQ(rfc3339(at(951782400000ms)), "2000-02-29T00:00:00.000Z");
  EXPECT_EQ(rfc3339(at(-1ms)), "1969-12-31T23:59:59.999Z");
}

TEST(Clock, coarse_time_is_never_ahead_of_precise_time) {
  const SystemClock clock;
  const Instant coarse = clock.coarse_now();
  const Instant fine = clock.now();
  EXPECT_LE(coarse, fine);
  EXPECT_LT(fine - coarse, 1h) << "not the same epoch";
}

TEST(Clock, the_difference_of_two_clocks_is_rounded) {
  EXPECT_EQ(clock_offset_text(2340ms), "2.3 s ahead");
  EXPECT_EQ(clock_offset_text(-61s), "61 s behind");
  EXPECT_EQ(clock_offset_text(301s), "5 min ahead");
  EXPECT_EQ(clock_offset_text(-3h), "3 h behind");
  EXPECT_EQ(clock_offset_text(48h), "2 days ahead");
}

TEST(Clock, spans_for_people_are_rounded) {
  EXPECT_EQ(rounded_text(10799s), "3 h");
  EXPECT_EQ(rounded_text(60s), "1 min");
  EXPECT_EQ(rounded_text(1h), "1 h");
  EXPECT_EQ(rounded_text(24h), "24 h");
  EXPECT_EQ(rounded_text(2160h), "90 days");
}

TEST(Clock, converts_durations_to_numbers) {
  EXPECT_EQ(milliseconds(1500us), 1.5);
  EXPECT_EQ(p2p::seconds(250ms), 0.25);
}

}  // namespace
}  // namespace p2p
