#include "base/time/units.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

TEST(Units, durations_are_read_with_units) {
  EXPECT_EQ(parse_duration("500ms"), 500ms);
  EXPECT_EQ(parse_duration("30s"), 30s);
  EXPECT_EQ(parse_duration("5m"), 5min);
  EXPECT_EQ(parse_duration("1h"), 1h);
  EXPECT_EQ(parse_duration("24h"), 24h);
  EXPECT_EQ(parse_duration("10us"), 10us);
}

TEST(Units, a_bare_number_is_seconds_or_bytes) {
  EXPECT_EQ(parse_duration("30"), 30s);
  EXPECT_EQ(parse_duration("0"), 0s);
  EXPECT_EQ(parse_duration("90d"), 2160h);
  EXPECT_EQ(parse_size("500"), 500U);
  EXPECT_EQ(parse_size("0"), 0U);
}

TEST(Units, a_duration_may_have_several_parts_from_large_to_small) {
  EXPECT_EQ(parse_duration("1h30m"), 90min);
  EXPECT_EQ(parse_duration("1d2h3m4s5ms"), 26h + 3min + 4s + 5ms);
  EXPECT_EQ(parse_duration("0s"), 0s);
  for (const char* text : {"1h30", "30m1h", "1m1m", "1h 30m", "1h-5m", "3660d1s"})
    EXPECT_EQ(parse_duration(text), std::nullopt) << text;
}

TEST(Units, invalid_durations_are_refused) {
  for (const char* text :
       {"", "s", "ms", "-1s", "-0", "1.5s", "1 s", " 1s", "1s ", "1S", "d", "4000d", "1hour", "0x10",
        "9999999999999999999s", "9223372036854775807h", "90000h", "1e3", "+1s"})
    EXPECT_EQ(parse_duration(text), std::nullopt) << text;
}

TEST(Units, sizes_are_read_with_units) {
  EXPECT_EQ(parse_size("64KiB"), 65'536U);
  EXPECT_EQ(parse_size("16MiB"), 16'777'216U);
  EXPECT_EQ(parse_size("1GiB"), 1'073'741'824U);
  EXPECT_EQ(parse_size("10B"), 10U);
}

TEST(Units, invalid_sizes_are_refused) {
  for (const char* text : {"", "KiB", "-1", "1.5MiB", "1 MiB", "1MB", "1mib", "1K", "99999999GiB",
                           "9223372036854775807", "18446744073709551616"})
    EXPECT_EQ(parse_size(text), std::nullopt) << text;
}

TEST(Units, a_duration_is_printed_in_the_largest_unit_that_fits) {
  EXPECT_EQ(duration_text(0s), "0s");
  EXPECT_EQ(duration_text(250ms), "250ms");
  EXPECT_EQ(duration_text(90s), "90s");
  EXPECT_EQ(duration_text(120s), "2m");
  EXPECT_EQ(duration_text(24h), "24h");
  EXPECT_EQ(duration_text(1500ms), "1500ms");
}

TEST(Units, a_size_is_printed_in_the_largest_unit_that_fits) {
  EXPECT_EQ(size_text(0), "0");
  EXPECT_EQ(size_text(500), "500");
  EXPECT_EQ(size_text(1536), "1536");
  EXPECT_EQ(size_text(256 * 1024), "256KiB");
  EXPECT_EQ(size_text(1 << 20), "1MiB");
  EXPECT_EQ(size_text(3ULL << 30), "3GiB");
}

TEST(Units, printed_values_read_back_equal) {
  for (const std::chrono::nanoseconds duration :
       std::initializer_list<std::chrono::nanoseconds>{0ns, 1ns, 999us, 1ms, 30s, 1h, 24h})
    EXPECT_EQ(parse_duration(duration_text(duration)), duration);
  for (const std::uint64_t bytes : {0ULL, 1ULL, 1023ULL, 1024ULL, 1025ULL, 1ULL << 20, 1ULL << 40})
    EXPECT_EQ(parse_size(size_text(bytes)), bytes);
}

}  // namespace
}  // namespace p2p
