#include "cluster/partition_detector.hpp"

#include <vector>

#include <gtest/gtest.h>

namespace p2p {
namespace {

using gossip::NodeState;
using gossip::seconds_us;
using RoundTurn = PartitionDetector::Change;

std::vector<gossip::Member> members(int alive, int suspected, int dead, gossip::TimePoint since = 0) {
  std::vector<gossip::Member> all;
  const auto add = [&](int count, NodeState state, gossip::MemberStatus status) {
    for (int i = 0; i < count; ++i) {
      gossip::Member& member = all.emplace_back();
      member.state = state;
      member.status = status;
      member.changed = since;
    }
  };
  add(alive, NodeState::alive, gossip::MemberStatus::alive);
  add(suspected, NodeState::suspect, gossip::MemberStatus::alive);
  add(dead, NodeState::dead, gossip::MemberStatus::failed);
  return all;
}

RoundTurn look(PartitionDetector& detachment, const std::vector<gossip::Member>& all, std::uint32_t failed,
               gossip::TimePoint now = 0) {
  return detachment.update(PartitionDetector::observe(all, failed, now));
}

TEST(PartitionDetector, detects_six_failed_probes_of_ten_and_ends_with_one) {
  PartitionDetector detachment;
  EXPECT_EQ(look(detachment, members(3, 2, 0), 5), RoundTurn::none);
  EXPECT_EQ(look(detachment, members(3, 2, 0), 6), RoundTurn::began);
  EXPECT_EQ(look(detachment, members(3, 2, 0), 7), RoundTurn::none) << "it is reported once";
  EXPECT_EQ(look(detachment, members(5, 0, 0), 2), RoundTurn::none);
  EXPECT_TRUE(detachment.detached());
  EXPECT_EQ(look(detachment, members(5, 0, 0), 1), RoundTurn::ended);
  EXPECT_EQ(look(detachment, members(5, 0, 0), 0), RoundTurn::none);
  EXPECT_FALSE(detachment.detached());
}

TEST(PartitionDetector, detects_that_more_than_a_third_of_the_members_die_within_a_minute) {
  PartitionDetector detachment;
  EXPECT_EQ(look(detachment, members(4, 0, 2), 0), RoundTurn::none) << "two of six are a third, not more";
  EXPECT_EQ(look(detachment, members(3, 0, 3), 0), RoundTurn::began);
  EXPECT_EQ(look(detachment, members(3, 0, 3), 0, 60 * seconds_us), RoundTurn::none)
      << "not yet a minute ago";
  EXPECT_EQ(look(detachment, members(3, 0, 3), 2, 61 * seconds_us), RoundTurn::none) << "its own probes fail";
  EXPECT_EQ(look(detachment, members(3, 0, 3), 1, 61 * seconds_us), RoundTurn::ended);
}

TEST(PartitionDetector, members_that_died_long_ago_do_not_count) {
  PartitionDetector detachment;
  EXPECT_EQ(look(detachment, members(2, 0, 9, 0), 0, 61 * seconds_us), RoundTurn::none);
}

TEST(PartitionDetector, members_that_left_do_not_count) {
  std::vector<gossip::Member> all = members(2, 0, 4);
  for (gossip::Member& member : all)
    if (member.state == NodeState::dead) member.status = gossip::MemberStatus::left;
  PartitionDetector detachment;
  EXPECT_EQ(look(detachment, all, 0), RoundTurn::none);
  EXPECT_EQ(PartitionDetector::observe(all, 0, 0).unreachable, 0U);
}

TEST(PartitionDetector, the_last_remaining_node_is_detached_until_the_dead_are_forgotten) {
  PartitionDetector detachment;
  EXPECT_EQ(look(detachment, members(1, 0, 1), 5), RoundTurn::began);
  EXPECT_EQ(look(detachment, members(1, 0, 1), 5, 3'600 * seconds_us), RoundTurn::none);
  EXPECT_EQ(look(detachment, members(1, 0, 0), 5, 3'600 * seconds_us), RoundTurn::ended);
  EXPECT_EQ(look(detachment, members(1, 0, 0), 10, 3'600 * seconds_us), RoundTurn::none)
      << "no member is missing";
}

}  // namespace
}  // namespace p2p
