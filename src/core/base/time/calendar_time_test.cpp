#include "base/time/calendar_time.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

/// On 1 March 2026 at 10:00 UTC. tests/cli/logs_test.py tries other zones.
std::string utc_time_of(std::string_view text) {
  const WallTime now = std::chrono::sys_days(std::chrono::year(2026) / 3 / 1) + std::chrono::hours(10);
  const auto time = parse_calendar_time(text, now, TimeZone::utc);
  return time ? rfc3339(*time).substr(0, 19) : "invalid";
}

TEST(CalendarTime, a_day_means_its_start_and_a_time_means_today) {
  EXPECT_EQ(utc_time_of("today"), "2026-03-01T00:00:00");
  EXPECT_EQ(utc_time_of("Yesterday"), "2026-02-28T00:00:00");
  EXPECT_EQ(utc_time_of("2025-12-26"), "2025-12-26T00:00:00");
  EXPECT_EQ(utc_time_of("9:30"), "2026-03-01T09:30:00");
  EXPECT_EQ(utc_time_of("now"), "2026-03-01T10:00:00");
}

TEST(CalendarTime, a_day_may_have_a_time) {
  EXPECT_EQ(utc_time_of("2025-12-26 14:30"), "2025-12-26T14:30:00");
  EXPECT_EQ(utc_time_of("2025-12-26T14:30:15"), "2025-12-26T14:30:15");
  EXPECT_EQ(utc_time_of("yesterday 23:59"), "2026-02-28T23:59:00");
}

TEST(CalendarTime, days_and_times_that_do_not_exist_are_refused) {
  for (const char* text :
       {"", " ", "tomorrow", "2026-02-30", "2026-13-01", "1969-12-31", "9999-01-01", "24:00", "10:60",
        "today ", "today 5", "2026-01-01T", "2026-01-01 10:00Z", "26.12.2026"})
    EXPECT_EQ(utc_time_of(text), "invalid") << text;
}

}  // namespace
}  // namespace p2p
