#include "framework/start_limits.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

TEST(StartLimits, a_new_version_gets_its_start_timeout_and_its_warm_up) {
  StartLimits limits;
  limits.note_start("db", "one", 10min);
  ServiceSettings settings;
  EXPECT_EQ(limits.limit_of("db", "two", settings).time, 30s);
  settings.health.warm_up = 2min;
  const StartLimit limit = limits.limit_of("db", "two", settings);
  EXPECT_EQ(limit.time, 150s);
  EXPECT_EQ(limit.name, "timeouts.start and health.warm_up");
  EXPECT_FALSE(limit.has_run);
}

TEST(StartLimits, the_limit_doubles_up_to_an_hour_and_follows_the_last_start) {
  StartLimits limits;
  limits.note_start("db", "one", 1s);
  for (const int expected : {30, 60, 120, 240, 480, 960, 1920, 3600, 3600}) {
    const StartLimit limit = limits.limit_of("db", "one", {});
    EXPECT_EQ(limit.time, expected * 1s);
    limits.note_timeout("db", "one", limit.time);
  }
  limits.note_start("db", "one", 3min);
  EXPECT_EQ(limits.limit_of("db", "one", {}).time, 6min);
}

TEST(StartLimits, the_next_node_knows_the_last_versions_of_each_folder) {
  std::string saved;
  StartLimits limits;
  limits.restore("", [&](const std::string& text) { saved = text; });
  limits.note_start("shop", "1", 1min);
  for (const char* version : {"1", "2", "3", "4", "5"}) limits.note_start("db", version, 2min);
  StartLimits next;
  next.restore(saved + "damaged", {});
  EXPECT_EQ(next.limit_of("shop", "1", {}).time, 2min);
  EXPECT_EQ(next.limit_of("db", "2", {}).time, 4min);
  EXPECT_FALSE(next.limit_of("db", "1", {}).has_run);
}

TEST(StartLimits, the_first_version_after_an_upgrade_counts_as_the_one_that_ran) {
  StartLimits limits;
  limits.assume_has_run("db");
  EXPECT_TRUE(limits.limit_of("db", "one", {}).has_run);
  limits.note_timeout("db", "one", 30s);
  EXPECT_EQ(limits.limit_of("db", "one", {}).time, 60s);
  EXPECT_FALSE(limits.limit_of("db", "two", {}).has_run);
}

}  // namespace
}  // namespace p2p
