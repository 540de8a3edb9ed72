#include "gossip/suspicion.hpp"

#include <gtest/gtest.h>

#include "gossip/awareness.hpp"

namespace p2p::gossip {
namespace {

double shortest_s(std::size_t n) {
  return static_cast<double>(Suspicion::Timing::for_cluster({}, n).min_timeout) / seconds_us;
}
double longest_s(std::size_t n) {
  return static_cast<double>(Suspicion::Timing::for_cluster({}, n).max_timeout) / seconds_us;
}

TEST(Suspicion, the_minimum_timeout_grows_with_the_logarithm_of_the_cluster_size) {
  EXPECT_DOUBLE_EQ(shortest_s(0), 4);
  EXPECT_DOUBLE_EQ(shortest_s(10), 4);
  EXPECT_DOUBLE_EQ(shortest_s(50), 6.792);
  EXPECT_DOUBLE_EQ(shortest_s(100), 8);
  EXPECT_DOUBLE_EQ(shortest_s(10'000), 16);
}

TEST(Suspicion, the_maximum_timeout_is_six_times_the_minimum_but_at_most_40_s) {
  EXPECT_DOUBLE_EQ(longest_s(10), 24);
  EXPECT_DOUBLE_EQ(longest_s(50), 40);
  EXPECT_DOUBLE_EQ(longest_s(10'000), 40);
  SwimConfig config;
  config.suspicion_max_ms = 1'000;
  const Suspicion::Timing terms = Suspicion::Timing::for_cluster(config, 10);
  EXPECT_EQ(terms.max_timeout, terms.min_timeout);  // never below it
}

TEST(Suspicion, with_three_nodes_no_confirmation_is_possible_and_the_minimum_applies) {
  EXPECT_EQ(Suspicion::Timing::for_cluster({}, 3).confirmations, 0u);
  EXPECT_EQ(Suspicion::Timing::for_cluster({}, 4).confirmations, 2u);
  EXPECT_EQ(Suspicion(Suspicion::Timing::for_cluster({}, 3), "a", 100).deadline(), 100 + 4 * seconds_us);
  EXPECT_EQ(Suspicion(Suspicion::Timing::for_cluster({}, 4), "a", 100).deadline(), 100 + 24 * seconds_us);
}

TEST(Suspicion, each_further_accuser_shortens_the_timeout) {
  Suspicion suspicion({4 * seconds_us, 24 * seconds_us, 2}, "a", 0);
  EXPECT_TRUE(suspicion.confirm("b"));
  EXPECT_EQ(suspicion.deadline(), 11'381 * milliseconds_us);  // 24 - ln 2 / ln 3 * 20, whole ms
  EXPECT_TRUE(suspicion.confirm("c"));
  EXPECT_EQ(suspicion.deadline(), 4 * seconds_us);
}

TEST(Suspicion, an_accuser_counts_once_and_only_the_required_number_counts) {
  Suspicion suspicion({4 * seconds_us, 24 * seconds_us, 2}, "a", 0);
  EXPECT_FALSE(suspicion.confirm("a"));
  EXPECT_TRUE(suspicion.confirm("b"));
  EXPECT_FALSE(suspicion.confirm("b"));
  EXPECT_TRUE(suspicion.confirm("c"));
  EXPECT_FALSE(suspicion.confirm("d"));
  EXPECT_FALSE(Suspicion({4, 4, 0}, "a", 0).confirm("b"));
}

TEST(Awareness, the_score_stays_in_its_range_and_scales_intervals) {
  Awareness health(7);
  health.improve();
  EXPECT_EQ(health.score(), 0u);
  EXPECT_EQ(health.scale(1000), 1000);
  health.degrade(3);
  EXPECT_EQ(health.scale(1000), 4000);
  health.degrade(9);
  EXPECT_EQ(health.score(), 7u);
  health.improve();
  EXPECT_EQ(health.score(), 6u);
}

TEST(Suspicion, one_last_ping_is_due_half_a_second_before_the_deadline) {
  Suspicion suspicion(Suspicion::Timing::for_cluster({}, 3), "a", 0);
  EXPECT_EQ(suspicion.due(), 3'500 * milliseconds_us);
  EXPECT_TRUE(suspicion.take_final_ping(3'500 * milliseconds_us));
  EXPECT_EQ(suspicion.due(), suspicion.deadline());
  EXPECT_FALSE(suspicion.take_final_ping(3'600 * milliseconds_us));
}

TEST(Suspicion, no_last_ping_is_due_after_the_deadline) {
  Suspicion suspicion(Suspicion::Timing::for_cluster({}, 10), "a", 0);
  EXPECT_TRUE(suspicion.confirm("b"));
  EXPECT_TRUE(suspicion.confirm("c"));
  EXPECT_FALSE(suspicion.take_final_ping(suspicion.deadline()));
  EXPECT_EQ(suspicion.due(), suspicion.deadline());
}

}  // namespace
}  // namespace p2p::gossip
