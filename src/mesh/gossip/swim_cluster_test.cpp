// Whole clusters in simulated networks of 5, 20 and 50 nodes.
#include <gtest/gtest.h>

#include "testing/sim_cluster.hpp"

namespace p2p::gossip {
namespace {

using Start = SimCluster::Start;

double median(std::vector<double> numbers) {
  std::ranges::sort(numbers);
  return numbers.empty() ? -1 : numbers[numbers.size() / 2];
}

struct SwimClusterOf : testing::TestWithParam<std::size_t> {};

TEST_P(SwimClusterOf, nodes_that_join_through_one_seed_see_each_other) {
  SimCluster cluster(GetParam(), 1, Start::joining);
  const double took = cluster.run_until_converged(20);
  EXPECT_GE(took, 0);
  EXPECT_LE(took, 4);
  for (SimNetwork::Node node = 1; node < GetParam(); ++node) {
    ASSERT_TRUE(cluster.net.last_join(node).has_value());
    EXPECT_FALSE(cluster.net.last_join(node)->error.has_value());
  }
}

TEST_P(SwimClusterOf, a_death_is_noticed_by_all_at_about_the_reference_time) {
  const double reference = GetParam() == 5 ? 5.5 : GetParam() == 20 ? 6.9 : 8.3;
  std::vector<double> medians;
  for (std::uint64_t seed = 1; seed <= 9; ++seed) {
    SimCluster cluster(GetParam(), seed, Start::joining);
    ASSERT_GE(cluster.run_until_converged(30), 0);
    cluster.net.run_for(10 * seconds_us + static_cast<TimePoint>(seed) * 77'777);
    const std::vector<double> noticed = cluster.kill(static_cast<SimNetwork::Node>(seed) % 5);
    ASSERT_EQ(noticed.size(), GetParam() - 1);
    EXPECT_LE(noticed.back(), 60);
    EXPECT_EQ(cluster.false_deaths(), 0u);
    medians.push_back(median(noticed));
  }
  EXPECT_NEAR(median(medians), reference, 0.15 * reference);
}

TEST_P(SwimClusterOf, an_idle_node_sends_at_most_two_packets_and_300_bytes_a_second) {
  SimCluster cluster(GetParam(), 3, Start::joining);
  ASSERT_GE(cluster.run_until_converged(30), 0);
  cluster.net.run_for(20 * seconds_us);
  const SimCluster::Rate rate = cluster.idle_for(60);
  EXPECT_LE(rate.packets_s, 2.1);
  EXPECT_LE(rate.bytes_s, 300);
  EXPECT_GE(rate.packets_s, 1.9);  // it did probe
}

TEST_P(SwimClusterOf, no_node_is_declared_dead_in_ten_minutes_with_two_percent_loss) {
  SimCluster cluster(GetParam(), 4, Start::joining);
  ASSERT_GE(cluster.run_until_converged(30), 0);
  cluster.net.conditions.loss = 0.02;
  cluster.net.run_for(600 * seconds_us);
  EXPECT_EQ(cluster.false_deaths(), 0u);
  EXPECT_TRUE(cluster.all_see_all());
}

INSTANTIATE_TEST_SUITE_P(Sizes, SwimClusterOf, testing::Values(5, 20, 50),
                         [](const auto& size) { return std::to_string(size.param); });

TEST(SwimCluster, a_node_that_leaves_is_seen_as_left_everywhere_and_never_as_failed) {
  SimCluster cluster(20, 5, Start::joining);
  ASSERT_GE(cluster.run_until_converged(30), 0);
  cluster.net.leave(7);
  EXPECT_TRUE(cluster.net.run_until([&] { return !cluster.net.is_running(7); }, 7 * seconds_us));
  cluster.net.run_for(60 * seconds_us);
  for (SimNetwork::Node node = 0; node < 20; ++node)
    if (node != 7) EXPECT_EQ(cluster.state_of(node, 7), NodeState::left) << node;
  EXPECT_EQ(cluster.count_events(MemberEventKind::failed), 0u);
}

TEST(SwimCluster, a_node_stopped_for_three_seconds_refutes_and_never_fails) {
  SimCluster cluster(20, 6, Start::joining);
  ASSERT_GE(cluster.run_until_converged(30), 0);
  const std::uint32_t before = cluster.net.core(3).incarnation();
  cluster.net.suspend(3);
  cluster.net.run_for(3 * seconds_us);
  cluster.net.resume(3);
  cluster.net.run_for(30 * seconds_us);
  EXPECT_GT(cluster.net.core(3).incarnation(), before);
  EXPECT_EQ(cluster.false_deaths(), 0u);
  EXPECT_GE(cluster.count_events(MemberEventKind::alive_again), 1u);
  EXPECT_TRUE(cluster.all_see_all());
}

TEST(SwimCluster, a_node_stopped_for_a_minute_is_failed_and_then_alive_again) {
  SimCluster cluster(20, 7, Start::joining);
  ASSERT_GE(cluster.run_until_converged(30), 0);
  cluster.net.suspend(3);
  cluster.net.run_for(25 * seconds_us);
  EXPECT_EQ(cluster.state_of(0, 3), NodeState::dead);
  cluster.net.resume(3);
  EXPECT_GE(cluster.run_until_converged(30), 0);
}

TEST(SwimCluster, a_one_way_cut_between_two_is_no_death) {
  SimCluster cluster(5, 8, Start::joining);
  ASSERT_GE(cluster.run_until_converged(30), 0);
  cluster.net.cut([](SimNetwork::Node from, SimNetwork::Node to) { return from == 1 && to == 2; });
  cluster.net.run_for(120 * seconds_us);
  EXPECT_EQ(cluster.false_deaths(), 0u);
  EXPECT_TRUE(cluster.all_see_all());
}

TEST(SwimCluster, after_a_partition_one_join_reunites_both_sides) {
  SimCluster cluster(20, 9, Start::joining);
  ASSERT_GE(cluster.run_until_converged(30), 0);
  cluster.net.cut([](SimNetwork::Node from, SimNetwork::Node to) { return (from < 8) != (to < 8); });
  cluster.net.run_for(60 * seconds_us);
  EXPECT_EQ(cluster.net.core(0).members().living_count(), 8u);
  EXPECT_EQ(cluster.net.core(19).members().living_count(), 12u);
  cluster.net.heal();
  cluster.net.join(0, 19);
  const double took = cluster.run_until_converged(30);
  EXPECT_GE(took, 0);
  EXPECT_LE(took, 10);
}

TEST(SwimCluster, a_killed_node_returns_under_its_name) {
  SimCluster cluster(20, 10, Start::joining);
  ASSERT_GE(cluster.run_until_converged(30), 0);
  ASSERT_EQ(cluster.kill(4).size(), 19u);
  cluster.net.restart(4);
  cluster.net.join(4, 0);
  const double took = cluster.run_until_converged(30);
  EXPECT_GE(took, 0);
  EXPECT_LE(took, 10);
}

std::uint64_t trace_of_a_bad_day(std::uint64_t seed) {
  SimCluster cluster(9, seed, Start::joining);
  cluster.net.conditions = {.loss = 0.1, .duplicated = 0.1, .reordered = 0.1};
  cluster.net.run_for(10 * seconds_us);
  cluster.net.kill(2);
  cluster.net.suspend(3);
  cluster.net.run_for(20 * seconds_us);
  cluster.net.resume(3);
  cluster.net.restart(2);
  cluster.net.join(2, 0);
  cluster.net.run_for(20 * seconds_us);
  return cluster.net.trace();
}

TEST(SwimCluster, a_simulation_is_reproducible_by_its_seed) {
  EXPECT_EQ(trace_of_a_bad_day(1), trace_of_a_bad_day(1));
  EXPECT_NE(trace_of_a_bad_day(1), trace_of_a_bad_day(2));
}

TEST(SwimCluster, after_loss_and_partition_all_views_converge_within_a_minute) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    SimCluster cluster(3 + seed % 7, seed, Start::joining);
    ASSERT_GE(cluster.run_until_converged(30), 0);
    cluster.net.conditions = {.loss = 0.2, .duplicated = 0.1, .reordered = 0.1};
    cluster.net.cut([&](SimNetwork::Node from, SimNetwork::Node) { return from == seed % 3; });
    cluster.net.run_for(20 * seconds_us);
    cluster.net.conditions = {};
    cluster.net.heal();
    for (SimNetwork::Node node = 1; node < cluster.net.size(); ++node) cluster.net.join(node, 0);
    EXPECT_GE(cluster.run_until_converged(60), 0) << "seed " << seed;
  }
}

}  // namespace
}  // namespace p2p::gossip
