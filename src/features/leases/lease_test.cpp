#include "leases/lease.hpp"

#include <random>
#include <vector>

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;
using enum LeaseRequest::Kind;

LeaseTable table_at(LeaseTime now, bool is_inherited) {
  return {std::to_string(now.count()), now, now, [is_inherited](const std::string&) { return is_inherited; }};
}

TEST(LeaseTable, a_successor_waits_for_the_release_or_40_seconds) {
  LeaseTable table = table_at(0s, false);
  EXPECT_FALSE(table.decide("s", "a", {acquire, 1}, false, 0s));
  EXPECT_TRUE(table.decide("s", "a", {acquire, 1}, true, 0s));
  EXPECT_FALSE(table.decide("s", "a", {renew, 1}, false, 5s));
  EXPECT_FALSE(table.decide("s", "b", {acquire, 1}, true, 39s));
  EXPECT_TRUE(table.decide("s", "b", {acquire, 1}, true, 40s));
  EXPECT_FALSE(table.decide("s", "b", {release, 1}, false, 41s));
  EXPECT_TRUE(table.decide("s", "a", {acquire, 2}, true, 41s));
}

TEST(LeaseTable, a_new_writer_renews_at_once_and_counts_afresh_for_others) {
  LeaseTable table = table_at(100s, true);
  EXPECT_TRUE(table.decide("held", "a", {renew, 1}, true, 100s));
  EXPECT_FALSE(table.decide("held", "a", {release, 1, table.term()}, false, 101s));
  EXPECT_TRUE(table.decide("held", "b", {acquire, 1}, true, 101s));
  EXPECT_TRUE(table.decide("delayed", "a", {renew, 1}, true, 101s));
  EXPECT_FALSE(table.decide("delayed", "a", {release, 1}, false, 101s));
  EXPECT_FALSE(table.decide("delayed", "b", {acquire, 1}, true, 139s));
  EXPECT_TRUE(table.decide("delayed", "b", {acquire, 1}, true, 140s));
}

TEST(LeaseHolder, the_lease_counts_from_sending_and_a_late_renewal_does_not_revive_it) {
  LeaseHolder holder(1s);
  holder.on_response(holder.next(true, 1s).value(), 1s, {"t"}, 4s);
  EXPECT_EQ(holder.deadline(), 31s);
  EXPECT_FALSE(holder.next(true, 5s));
  holder.on_response(holder.next(true, 6s).value(), 6s, {"t"}, 31s);
  EXPECT_EQ(holder.deadline(), 0s);
}

LeaseTable elected_at(LeaseTime now, LeaseTime elections_since) {
  return {std::to_string(now.count()), now, elections_since, [](const std::string&) { return true; }};
}

TEST(LeaseTable, only_an_elected_writer_relies_on_a_short_setting) {
  const auto first_grant = [](LeaseTable table, Failover failover) {
    LeaseTime now = 100s;
    while (!table.decide("s", "b", {acquire, 1}, true, now, failover)) now += 1s;
    return now;
  };
  EXPECT_EQ(first_grant(elected_at(100s, 0s), {10s, 10s}), 110s);
  EXPECT_EQ(first_grant(elected_at(100s, 0s), {10s, 25s}), 125s);
  EXPECT_EQ(first_grant(elected_at(100s, 90s), {10s, 10s}), 130s);
  EXPECT_EQ(first_grant(table_at(100s, true), {10s, 10s}), 140s);
}

TEST(LeaseTable, a_short_renewal_does_not_end_a_longer_grant) {
  LeaseTable same = table_at(0s, false), next = elected_at(100s, 0s);
  EXPECT_TRUE(same.decide("s", "a", {acquire, 1}, true, 100s));
  for (LeaseTable* table : {&same, &next}) {
    EXPECT_TRUE(table->decide("s", "a", {renew, 1}, true, 101s, {10s, 40s}));
    EXPECT_TRUE(table->decide("s", "a", {renew, 1, table->term()}, true, 102s, {10s, 40s}));
    EXPECT_FALSE(table->decide("s", "b", {acquire, 1}, true, 139s, {10s, 40s}));
    EXPECT_TRUE(table->decide("s", "b", {acquire, 1}, true, 140s, {10s, 40s}));
  }
}

TEST(LeaseHolder, the_shortest_lease_is_renewed_with_every_tick) {
  LeaseHolder holder(1s);
  holder.on_response({acquire, LeaseTime(1s).count()}, 1s, {"t", lease_length(10s)}, 1s);
  EXPECT_EQ(holder.deadline(), 8500ms);
  EXPECT_TRUE(holder.next(true, 1990ms));
}

/// Three nodes, whose clocks run at 90%, 100% and 110% of the writer's rate.
struct LeaseWorld {
  explicit LeaseWorld(unsigned seed) : random(seed), changes_setting(seed % 4 != 0) {}

  bool happens(unsigned one_in) { return has_faults && random() % one_in == 0; }
  [[nodiscard]] LeaseTime clock(std::size_t node) const { return now * static_cast<int>(9 + node) / 10; }
  [[nodiscard]] bool runs(std::size_t node) const { return clock(node) < holders[node].deadline(); }
  void transmit(const std::function<void()>& arrival) {
    for (int copies = happens(loss) ? 0 : happens(5) ? 2 : 1; copies > 0; --copies)
      messages.emplace(now + std::chrono::seconds(happens(3) ? random() % 50 : 0), arrival);
  }
  void ask(std::size_t node, const LeaseRequest& request) {
    if (node == cut_off && has_faults) return;
    transmit([this, node, request, sent = clock(node)] {
      const bool is_granted = table.decide("s", std::to_string(node), request, node == placed, now, failover);
      transmit([this, node, request, sent,
                grant = LeaseGrant{is_granted ? table.term() : "", lease_length(failover.setting)}] {
        holders[node].on_response(request, sent, grant, clock(node));
      });
    });
  }
  /// A restored writer may have any earlier setting, and knows nothing of the later ones.
  void change_writer_and_setting() {
    const std::chrono::milliseconds drawn = std::array{10s, 10s, 17s, 40s}.at(random() % 4);
    const bool is_restored = changes_setting && happens(150);
    if (is_restored) {
      failover = {drawn, drawn};
      elections_since = now;
    }
    if (is_restored || happens(60)) {
      table = elected_at(now, elections_since);
      unchanged_since = now;
    }
    if (changes_setting && happens(50)) {
      failover = {drawn, std::max(drawn, failover.longest)};
      unchanged_since = now;
    }
    if (now - unchanged_since >= default_failover) failover.longest = failover.setting;
  }
  void count_takeover() {
    if (!runs(placed)) return;
    if (last_holder != placed && last_holder == cut_off && now - cut_at < 15s && ran_at >= cut_at)
      ++quick_takeovers;
    last_holder = placed;
    ran_at = now;
  }
  void step() {
    now += 1s;
    change_writer_and_setting();
    if (happens(30)) {
      cut_off = random() % 5;
      cut_at = now;
    }
    if (happens(15)) placed = random() % 3;
    if (happens(40)) loss = 1 + random() % 6;
    for (std::size_t node = 0; node < 3; ++node) {
      if (happens(200)) holders[node] = LeaseHolder(clock(node));
      if (happens(8) || !has_faults) wants[node] = node == placed || happens(2);
      if (const auto request = holders[node].next(wants[node], clock(node))) ask(node, *request);
    }
    while (!messages.empty() && messages.begin()->first <= now) messages.extract(messages.begin()).mapped()();
    count_takeover();
  }

  std::mt19937 random;
  bool changes_setting;
  Failover failover;
  LeaseTime now{}, elections_since{}, unchanged_since{}, cut_at{}, ran_at{};
  LeaseTable table = table_at(now, false);
  std::vector<LeaseHolder> holders{3, LeaseHolder(now)};
  std::multimap<LeaseTime, std::function<void()>> messages;
  bool wants[3]{}, has_faults = true;
  std::size_t placed = 0, cut_off = 3, last_holder = 0, quick_takeovers = 0;
  unsigned loss = 5;
};

TEST(Lease, two_nodes_never_hold_it_and_the_placed_one_gets_it_when_faults_end) {
  std::size_t quick_takeovers = 0;
  for (unsigned seed = 0; seed < 300; ++seed) {
    LeaseWorld world(seed);
    while (world.now < 1100s) {
      world.has_faults = world.now < 1000s;
      world.step();
      ASSERT_LE(world.runs(0) + world.runs(1) + world.runs(2), 1)
          << "seed " << seed << " at " << world.now / 1s;
      ASSERT_TRUE(world.now < 1045s || world.runs(world.placed))
          << "seed " << seed << " at " << world.now / 1s;
    }
    quick_takeovers += world.quick_takeovers;
  }
  EXPECT_GT(quick_takeovers, 10U);
}

}  // namespace
}  // namespace p2p
