#include "history/steps.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p::history {
namespace {

using namespace std::chrono_literals;

constexpr Minute ten_past{std::chrono::sys_days(std::chrono::year(2030) / 1 / 31) + 10min};

TEST(Range, the_default_is_the_last_hour_and_longer_ranges_get_longer_steps) {
  const Range hour = Range::read({}, ten_past + 30s).value();
  EXPECT_EQ(hour.first, ten_past - 1h);
  EXPECT_EQ(hour.last, ten_past);
  EXPECT_EQ(hour.step, 1min);
  EXPECT_EQ(Range::read({.until = "2030-01-30T12:00:00Z"}, ten_past)->first, ten_past - 13h - 10min);
  EXPECT_EQ(Range::read({.since = "24h"}, ten_past)->step, 5min);
  EXPECT_EQ(Range::read({.since = "7d"}, ten_past)->step, 30min);
}

TEST(Range, says_when_it_begins_before_the_week_that_is_kept) {
  EXPECT_FALSE(Range::read({.since = "7d"}, ten_past)->is_clamped);
  const Range month = Range::read({.since = "30d"}, ten_past).value();
  EXPECT_TRUE(month.is_clamped);
  EXPECT_EQ(month.last - month.first + 1min, retention);
}

TEST(Range, refuses_what_it_cannot_give) {
  for (const RangeText& text :
       {RangeText{.since = "soon"}, RangeText{.until = "-1h"}, RangeText{.step = "90s"},
        RangeText{.step = "0m"}, RangeText{.step = "8d"}, RangeText{.until = "8d"},
        RangeText{.since = "1h", .until = "2h"}, RangeText{.since = "2031-01-01"}})
    EXPECT_FALSE(Range::read(text, ten_past)) << text.since << ',' << text.until << ',' << text.step;
}

TEST(Steps, a_step_keeps_the_peak_of_its_minutes_and_is_null_without_any) {
  Steps steps({.first = ten_past + 1min, .last = ten_past + 12min, .step = 5min});
  steps.add({ten_past, {Summary{100, 100, 60s}}});  // before the range
  steps.add({ten_past + 1min, {Summary{10, 99, 60s}}});
  steps.add({ten_past + 4min, {Summary{40, 45, 30s}}});
  steps.add({ten_past + 12min, {Summary{1.26, 2, 60s}}});
  const Value document = steps.document();
  EXPECT_EQ(document["start"], Value("2030-01-31T00:10:00.000Z"));
  EXPECT_EQ(json::dump(document["series"]["cpu_percent"]),
            R"({"avg":[20.0,null,1.3],"max":[99.0,null,2.0]})");
  EXPECT_EQ(json::dump(document["series"]["memory_percent"]["max"]), "[null,null,null]");
}

}  // namespace
}  // namespace p2p::history
