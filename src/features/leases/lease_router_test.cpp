#include "leases/lease_router.hpp"

#include <vector>

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

std::string asked_by(LeaseRouter& router, LeaseTime now,
                     const std::vector<std::string>& all = {"a", "b", "c"}) {
  return router.begin(all, LeaseTime::max(), now).value_or(LeaseRouter::Attempt{"nobody", {}}).to;
}

TEST(LeaseRouter, one_batch_is_in_flight_and_each_coordinator_is_tried_once) {
  LeaseRouter router;
  EXPECT_EQ(asked_by(router, 0s, {}), "nobody");
  for (const std::string id : {"a", "b", "c", "a"}) {
    EXPECT_EQ(asked_by(router, 0s), id);
    EXPECT_EQ(asked_by(router, 0s), "nobody");
    EXPECT_EQ(router.end(false), id != "c");
  }
}

TEST(LeaseRouter, a_detour_lasts_for_a_minute_or_until_the_writer_changes) {
  LeaseRouter router;
  for (const LeaseTime start : {0s, 60s}) {
    EXPECT_EQ(asked_by(router, start), "a");
    EXPECT_TRUE(router.end(false));
    for (const LeaseTime later : {5s, 59s}) {
      EXPECT_EQ(asked_by(router, start + later), "b");
      EXPECT_FALSE(router.end(true));
    }
  }
  EXPECT_EQ(asked_by(router, 119s, {"c", "a", "b"}), "c");
}

TEST(LeaseRouter, six_coordinators_that_hang_leave_time_for_the_seventh) {
  const std::vector<std::string> all{"a", "b", "c", "d", "e", "f", "g"};
  LeaseRouter router;
  LeaseTime now = 6s;
  while (const auto attempt = router.begin(all, lease_length(default_failover), now)) {
    now += attempt->timeout;
    if (!router.end(attempt->to == "g")) break;
  }
  EXPECT_LT(now, lease_length(default_failover));
}

}  // namespace
}  // namespace p2p
