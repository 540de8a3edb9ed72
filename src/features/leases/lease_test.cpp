#include "leases/lease.hpp"

#include <random>
#include <vector>

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;
using enum LeaseRequest::Kind;

LeaseTable table_at(LeaseTime now, bool is_inherited) {
  return {std::to_string(now.count()), now, [is_inherited](const std::string&) { return is_inherited; }};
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
  holder.on_response(holder.next(true, 1s).value(), 1s, "t", 4s);
  EXPECT_EQ(holder.deadline(), 31s);
  EXPECT_FALSE(holder.next(true, 5s));
  holder.on_response(holder.next(true, 6s).value(), 6s, "t", 31s);
  EXPECT_EQ(holder.deadline(), 0s);
}

/// Three nodes, whose clocks run at 90%, 100% and 110% of the writer's rate.
struct LeaseWorld {
  explicit LeaseWorld(unsigned seed) : random(seed) {}

  bool happens(unsigned one_in) { return has_faults && random() % one_in == 0; }
  [[nodiscard]] LeaseTime clock(std::size_t node) const { return now * static_cast<int>(9 + node) / 10; }
  [[nodiscard]] bool runs(std::size_t node) const { return clock(node) < holders[node].deadline(); }
  void transmit(const std::function<void()>& arrival) {
    for (int copies = happens(loss) ? 0 : happens(5) ? 2 : 1; copies > 0; --copies)
      messages.emplace(now + std::chrono::seconds(happens(3) ? random() % 50 : 0), arrival);
  }
  void ask(std::size_t node, const LeaseRequest& request) {
    transmit([this, node, request, sent = clock(node)] {
      const bool is_granted = table.decide("s", std::to_string(node), request, node == placed, now);
      transmit([this, node, request, sent, term = is_granted ? table.term() : ""] {
        holders[node].on_response(request, sent, term, clock(node));
      });
    });
  }
  void step() {
    now += 1s;
    if (happens(60)) table = table_at(now, true);
    if (happens(15)) placed = random() % 3;
    if (happens(40)) loss = 1 + random() % 6;
    for (std::size_t node = 0; node < 3; ++node) {
      if (happens(200)) holders[node] = LeaseHolder(clock(node));
      if (happens(8) || !has_faults) wants[node] = node == placed || happens(2);
      if (const auto request = holders[node].next(wants[node], clock(node))) ask(node, *request);
    }
    while (!messages.empty() && messages.begin()->first <= now) messages.extract(messages.begin()).mapped()();
  }

  std::mt19937 random;
  LeaseTime now{};
  LeaseTable table = table_at(now, false);
  std::vector<LeaseHolder> holders{3, LeaseHolder(now)};
  std::multimap<LeaseTime, std::function<void()>> messages;
  bool wants[3]{}, has_faults = true;
  std::size_t placed = 0;
  unsigned loss = 5;
};

TEST(Lease, two_nodes_never_hold_it_and_the_placed_one_gets_it_when_faults_end) {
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
  }
}

}  // namespace
}  // namespace p2p
