#include "config/live_config.hpp"

#include <gtest/gtest.h>

#include "testing/capture_log.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

struct Kit {
  ManualClock clock;
  ManualExecutor loop{clock};
  CaptureLog log;
  std::vector<std::size_t> applied;  // how many changes each time
  int readings = 0;
};

LiveConfig::Apply noting(Kit& kit) {
  return [&kit](const std::vector<ConfigChange>& changes) { kit.applied.push_back(changes.size()); };
}

TEST(LiveConfig, a_reload_reads_on_the_pool_applies_live_settings_and_logs_them) {
  Kit kit;
  LiveConfig live(
      {},
      [&]() -> Result<Config> {
        EXPECT_FALSE(kit.loop.on_loop());
        Config loaded;
        loaded.log_level = LogLevel::debug;
        loaded.port = 9001;
        loaded.origins = {{"log.level", "a.toml:3"}};
        loaded.warnings = {"P2P_X is no setting"};
        return loaded;
      },
      kit.loop, kit.log);
  live.on_change(noting(kit));
  live.reload();
  EXPECT_EQ(live.current().log_level, LogLevel::info) << "not before it was read";
  kit.loop.run_pool();
  EXPECT_EQ(live.current().log_level, LogLevel::debug);
  EXPECT_FALSE(live.current().port);
  EXPECT_EQ(kit.applied, (std::vector<std::size_t>{2}));
  EXPECT_TRUE(kit.log.has("INFO | Config | reload: log.level changed to \"debug\", was \"info\" (a.toml:3)"))
      << kit.log.text();
  EXPECT_TRUE(kit.log.has("WARN | Config | reload: node.port changed to 9001, but stays ")) << kit.log.text();
  EXPECT_TRUE(kit.log.has("WARN | Config | P2P_X is no setting")) << kit.log.text();
}

TEST(LiveConfig, an_error_in_the_configuration_keeps_the_old_one) {
  Kit kit;
  LiveConfig live(
      {},
      []() -> Result<Config> {
        return fail(
            Errc::invalid_params, "the configuration has 2 mistakes",
            Value{{"errors", Value::array({Value{{"pointer", "a.toml:9:1"}, {"detail", "unknown key"}},
                                           Value{{"pointer", "a.toml:10:1"}, {"detail", "another"}}})}});
      },
      kit.loop, kit.log);
  live.on_change(noting(kit));
  live.reload();
  kit.loop.run_pool();
  EXPECT_TRUE(kit.applied.empty());
  EXPECT_TRUE(kit.log.has("ERROR | Config | a.toml:9:1: unknown key")) << kit.log.text();
  EXPECT_TRUE(kit.log.has("ERROR | Config | a.toml:10:1: another")) << kit.log.text();
  EXPECT_TRUE(kit.log.has("the old one stays in effect")) << kit.log.text();
}

TEST(LiveConfig, requests_during_a_reload_cause_one_more_reload) {
  Kit kit;
  LiveConfig live(
      {},
      [&]() -> Result<Config> {
        ++kit.readings;
        return Config{};
      },
      kit.loop, kit.log);
  live.on_change(noting(kit));
  for (int i = 0; i < 5; ++i) live.reload();
  for (int i = 0; i < 5; ++i) kit.loop.run_pool();
  EXPECT_EQ(kit.readings, 2);
  EXPECT_EQ(kit.log.count("reload: no changes"), 2U);
}

TEST(LiveConfig, a_destroyed_node_ignores_the_result) {
  Kit kit;
  {
    LiveConfig live({}, []() -> Result<Config> { return Config{}; }, kit.loop, kit.log);
    live.reload();
  }
  kit.loop.run_pool();
  EXPECT_EQ(kit.log.text(), "");
}

TEST(LiveConfig, without_a_reader_a_reload_does_nothing) {
  Kit kit;
  LiveConfig live({}, {}, kit.loop, kit.log);
  live.reload();
  EXPECT_EQ(kit.loop.held(), 0U);
}

}  // namespace
}  // namespace p2p
