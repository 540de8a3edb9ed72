#include "cluster/joiner.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using gossip::seconds_us;
using gossip::TimePoint;
using Seeds = std::vector<std::string>;

const auto no_member = [](const std::string&) { return false; };
const auto every_member = [](const std::string&) { return true; };

/// The times, in seconds, at which it contacts a seed when none responds.
std::vector<double> rounds_until(Joiner& joiner, TimePoint end) {
  std::vector<double> times;
  while (joiner.next_deadline() < end) {
    const TimePoint now = joiner.next_deadline();
    for (const std::string& at : joiner.due_seeds(now, no_member)) joiner.on_failed(at, "connection refused");
    times.push_back(static_cast<double>(now) / seconds_us);
  }
  return times;
}

TEST(Joiner, all_seeds_are_tried_at_once_and_then_with_growing_pauses_forever) {
  Joiner joiner({"a:1", "b:2"}, {}, 7, 0);
  EXPECT_EQ(joiner.due_seeds(0, no_member), (Seeds{"a:1", "b:2"}));
  const std::vector<double> times = rounds_until(joiner, 200 * seconds_us);
  const double pauses[] = {1, 2, 4, 8, 15, 15};
  double before = 0;
  for (std::size_t i = 0; i < std::size(pauses); ++i) {
    EXPECT_LE(times.at(i) - before, pauses[i]);
    EXPECT_GE(times.at(i) - before, pauses[i] * 0.8);
    before = times.at(i);
  }
  EXPECT_GE(times.size(), 14U) << "it never gives up";
}

TEST(Joiner, one_success_means_joined_and_seeds_that_are_no_members_are_retried) {
  Joiner joiner({"a:1", "b:2"}, {}, 7, 0);
  (void)joiner.due_seeds(0, no_member);
  joiner.on_joined("a:1");
  joiner.on_failed("b:2", "connection refused");
  EXPECT_TRUE(joiner.joined());
  const auto a_lives = [](const std::string& at) { return at == "a:1"; };
  EXPECT_EQ(joiner.due_seeds(joiner.next_deadline(), a_lives), Seeds{"b:2"});
  EXPECT_EQ(joiner.due_seeds(joiner.next_deadline(), every_member), Seeds{});
  EXPECT_EQ(joiner.due_seeds(joiner.next_deadline(), no_member), (Seeds{"a:1", "b:2"}))
      << "for as long as the node runs";
}

TEST(Joiner, remembered_members_are_tried_two_seconds_after_the_seeds) {
  Joiner joiner({"a:1"}, {"w:1", "w:2"}, 7, 0);
  EXPECT_EQ(joiner.due_seeds(0, no_member), Seeds{"a:1"});
  (void)joiner.due_seeds(1 * seconds_us, no_member);
  EXPECT_EQ(joiner.due_seeds(2 * seconds_us, no_member), (Seeds{"w:1", "w:2"}));
}

TEST(Joiner, without_seeds_the_remembered_members_are_tried_at_once) {
  Joiner joiner({}, {"w:1"}, 7, 0);
  EXPECT_EQ(joiner.due_seeds(0, no_member), Seeds{"w:1"});
  EXPECT_EQ(joiner.next_deadline(), gossip::never);
  EXPECT_TRUE(joiner.has_no_seeds());
}

TEST(Joiner, remembered_members_are_not_tried_after_a_success) {
  Joiner joiner({"a:1"}, {"w:1"}, 7, 0);
  (void)joiner.due_seeds(0, no_member);
  joiner.on_joined("a:1");
  EXPECT_EQ(joiner.due_seeds(3 * seconds_us, every_member), Seeds{});
}

TEST(Joiner, failures_of_each_seed_are_logged_at_first_and_then_every_fifteen_seconds) {
  Joiner joiner({"a:1", "b:2"}, {}, 7, 0);
  EXPECT_FALSE(joiner.is_log_due(0)) << "nothing has failed yet";
  joiner.on_failed("a:1", "connection refused");
  joiner.on_failed("a:1", "connection refused");
  joiner.on_failed("b:2", "no such host");
  EXPECT_EQ(joiner.status(), "a:1: connection refused (attempt 2), b:2: no such host (attempt 1)");
  EXPECT_TRUE(joiner.is_log_due(1));
  EXPECT_FALSE(joiner.is_log_due(14 * seconds_us));
  EXPECT_TRUE(joiner.is_log_due(16 * seconds_us));
  joiner.on_joined("b:2");
  EXPECT_FALSE(joiner.is_log_due(60 * seconds_us));
  EXPECT_EQ(joiner.status(), "a:1: connection refused (attempt 2)");
}

}  // namespace
}  // namespace p2p
