#include "cache/redis_troubles.hpp"

#include <gtest/gtest.h>

#include "testing/capture_log.hpp"
#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

TEST(RedisTroubles, an_error_has_a_kind_and_says_what_to_do) {
  const RedisTrouble loading =
      explain_redis_error("no reads", "LOADING Redis is loading the dataset in memory.\r\n");
  EXPECT_EQ(loading.error, "LOADING");
  EXPECT_EQ(loading.text(),
            "no reads: LOADING Redis is loading the dataset in memory; the node uses Redis again as soon as "
            "Redis has loaded "
            "its data");
  EXPECT_TRUE(explain_redis_error("", "ERR unknown command 'MGET', with args beginning with: 'a'")
                  .remedy.contains("Sentinel"));
  EXPECT_EQ(explain_redis_error("a", "strange thing").text(), "a: strange thing");
  EXPECT_EQ(explain_redis_error("a", "strange thing").error, "ERR");
  EXPECT_EQ(explain_redis_error("a", "").error, "ERR");
}

TEST(RedisTroubles, each_kind_is_logged_once_and_listed_until_the_use_works) {
  CaptureLog log;
  ManualClock clock;
  RedisTroubles troubles(clock, "redis://cache:6379", log);
  for (int i = 0; i < 3; ++i) {
    troubles.refused(RedisUse::write, "OOM command not allowed");
    troubles.refused(RedisUse::publish, "NOPERM this user");
    ASSERT_EQ(troubles.current().size(), 2U);
    EXPECT_EQ(troubles.current().at(RedisUse::write).error, "OOM");
    troubles.worked(RedisUse::write);
    EXPECT_EQ(troubles.current().size(), 1U);
  }
  EXPECT_EQ(log.lines().size(), 2U);
  troubles.refused(RedisUse::write, "MISCONF no disk");
  EXPECT_EQ(log.lines().size(), 3U) << "another kind";
  clock.advance(std::chrono::hours(2));
  troubles.refused(RedisUse::write, "MISCONF no disk");
  EXPECT_EQ(log.lines().size(), 4U) << "again after a long time";
  for (char a = 'A'; a <= 'Z'; ++a)
    for (char b = 'A'; b <= 'Z'; ++b)
      troubles.refused(RedisUse::read, std::string{a, b} + " is no error of Redis");
  EXPECT_LT(log.lines().size(), 60U) << "a server that invents errors does not fill the log";
}

}  // namespace
}  // namespace p2p
