#include "config/config_change.hpp"

#include <gtest/gtest.h>

#include "config/config_text.hpp"

namespace p2p {
namespace {

TEST(ConfigChange, live_settings_are_applied_with_their_origin) {
  Config running, loaded;
  loaded.log_level = LogLevel::debug;
  loaded.tags = {{"zone", "b"}};
  loaded.origins = {{"log.level", "a.toml:3"}};
  const auto changes = apply_changes(running, std::move(loaded));
  ASSERT_EQ(changes.size(), 2U);
  EXPECT_EQ(changes[0].key->name, "node.tags");
  EXPECT_EQ(changes[1].key->name, "log.level");
  EXPECT_EQ(changes[1].from, "\"info\"");
  EXPECT_EQ(changes[1].to, "\"debug\"");
  EXPECT_TRUE(changes[1].applied);
  EXPECT_EQ(running.log_level, LogLevel::debug);
  EXPECT_EQ(running.tags.at("zone"), "b");
  EXPECT_EQ(running.origins.at("log.level"), "a.toml:3");
  EXPECT_TRUE(running.pending_restart.empty());
}

TEST(ConfigChange, settings_that_need_a_restart_are_kept_and_reported_each_time) {
  Config running;
  for (int time = 0; time < 2; ++time) {
    Config loaded;
    loaded.port = 9001;
    loaded.origins = {{"node.port", "a.toml:3"}};
    const auto changes = apply_changes(running, std::move(loaded));
    ASSERT_EQ(changes.size(), 1U);
    EXPECT_FALSE(changes[0].applied);
    EXPECT_FALSE(running.port);
    EXPECT_EQ(origin_of(running, *find_config_key("node.port")), "default");
    EXPECT_EQ(running.pending_restart.at("node.port"), "9001");
  }
  EXPECT_TRUE(apply_changes(running, Config{}).empty()) << "it was taken back";
  EXPECT_TRUE(running.pending_restart.empty());
}

TEST(ConfigChange, an_equal_value_from_another_source_changes_only_the_origin) {
  Config running, loaded;
  running.port = loaded.port = 9001;
  running.origins = {{"node.port", "flag --port"}};
  loaded.origins = {{"node.port", "a.toml:3"}};
  EXPECT_TRUE(apply_changes(running, std::move(loaded)).empty());
  EXPECT_EQ(running.origins.at("node.port"), "a.toml:3");
}

TEST(ConfigChange, a_changed_secret_is_detected_though_its_text_is_masked) {
  Config running, loaded;
  running.jwt_secret.emplace("0123456789abcdefghijklmnopqrstuv");
  loaded.jwt_secret.emplace("0123456789abcdefghijklmnopqrstuw");
  const auto changes = apply_changes(running, std::move(loaded));
  ASSERT_EQ(changes.size(), 1U);
  EXPECT_FALSE(changes[0].applied);
  EXPECT_EQ(changes[0].to, "(set, 32 characters)");
  EXPECT_EQ(running.jwt_secret->reveal(), "0123456789abcdefghijklmnopqrstuv");
}

}  // namespace
}  // namespace p2p
