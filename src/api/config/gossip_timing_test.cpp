#include "config/gossip_timing.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

TEST(GossipTiming, the_defaults_are_those_of_the_gossip_library) {
  const gossip::SwimConfig made = serf_config({}).swim, defaults;
  EXPECT_EQ(made.probe_interval_ms, defaults.probe_interval_ms);
  EXPECT_EQ(made.probe_timeout_ms, defaults.probe_timeout_ms);
  EXPECT_EQ(made.suspicion_max_ms, defaults.suspicion_max_ms);
  EXPECT_EQ(made.gossip_interval_ms, defaults.gossip_interval_ms);
  EXPECT_EQ(made.gossip_nodes, defaults.gossip_nodes);
  EXPECT_EQ(made.push_pull_interval_ms, defaults.push_pull_interval_ms);
  EXPECT_EQ(made.forget_ms, defaults.forget_ms);
  EXPECT_TRUE(check_gossip_timing({}));
}

TEST(GossipTiming, each_setting_changes_its_parameter) {
  GossipTiming pace{.interval = 5s,
                    .failure_timeout = 32s,
                    .probe_interval = 200ms,
                    .probe_timeout = 100ms,
                    .spread_interval = 50ms,
                    .spread_nodes = 5,
                    .reap_after = 1min};
  const gossip::SwimConfig made = serf_config(pace).swim;
  EXPECT_EQ(made.push_pull_interval_ms, 5'000);
  EXPECT_EQ(made.suspicion_max_ms, 12'000);
  EXPECT_EQ(made.probe_interval_ms, 200);
  EXPECT_EQ(made.probe_timeout_ms, 100);
  EXPECT_EQ(made.gossip_interval_ms, 50);
  EXPECT_EQ(made.gossip_nodes, 5);
  EXPECT_EQ(made.forget_ms, 60'000);
  EXPECT_TRUE(check_gossip_timing(pace));
}

TEST(GossipTiming, slower_probes_shorten_the_suspicion_within_the_failure_timeout) {
  EXPECT_EQ(serf_config({.failure_timeout = 600s, .probe_interval = 10s}).swim.suspicion_max_ms, 400'000);
}

TEST(GossipTiming, the_probe_timeout_must_be_below_the_probe_interval) {
  const Result<void> checked = check_gossip_timing({.probe_interval = 500ms, .probe_timeout = 500ms});
  ASSERT_FALSE(checked);
  EXPECT_EQ(checked.error().message(),
            "gossip.probe_timeout is 500ms: it must be less than gossip.probe_interval, which is 500ms");
}

TEST(GossipTiming, a_probe_interval_too_slow_for_the_failure_timeout_is_refused) {
  const Result<void> checked = check_gossip_timing({.failure_timeout = 60s, .probe_interval = 5s});
  ASSERT_FALSE(checked);
  EXPECT_EQ(checked.error().message(),
            "gossip.failure_timeout is 1m: with gossip.probe_interval 5s it must be at least 2m");
  EXPECT_TRUE(check_gossip_timing({.failure_timeout = 120s, .probe_interval = 5s}));
}

}  // namespace
}  // namespace p2p
