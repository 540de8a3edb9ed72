#include "net/http_client/server_clock.hpp"

#include <gtest/gtest.h>

#include "net/http_server/http_response_writer.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

TEST(ServerClock, reads_the_dates_that_servers_write) {
  const WallTime time{784111777s};
  EXPECT_EQ(http_date(time), "Sun, 06 Nov 1994 08:49:37 GMT");
  EXPECT_EQ(parse_http_date(http_date(time)), time);
  for (const char* wrong : {"", "now", "Sun, 06 Nov 1994 08:49:37 CET", "Sun, 06 ovD 1994 08:49:37 GMT",
                            "Sun, 31 Feb 1994 08:49:37 GMT", "Sun, 06 Nov 1994 08:-9:37 GMT"})
    EXPECT_FALSE(parse_http_date(wrong)) << wrong;
}

TEST(ServerClock, a_difference_is_worth_a_remark_from_a_minute_on) {
  const WallTime now{784111777s};
  const auto remark = [now](std::chrono::seconds ahead) {
    return clock_remark("server: x\r\ndate: " + http_date(now + ahead) + "\r\n", now);
  };
  EXPECT_EQ(remark(59s), "");
  EXPECT_EQ(clock_remark("server: x\r\n", now), "");
  EXPECT_EQ(remark(5min),
            "; its clock is 5 min ahead of that of this machine: correct the clock that is wrong "
            "(timedatectl set-ntp true)");
  EXPECT_EQ(remark(-48h),
            "; its clock is 2 days behind that of this machine: correct the clock that is wrong (timedatectl "
            "set-ntp true)");
}

}  // namespace
}  // namespace p2p
