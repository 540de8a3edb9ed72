// Intents to join and to leave, in every order in which they may arrive.
#include "gossip/serf_kit_test.hpp"

namespace p2p::gossip {
namespace {

struct SerfIntents : SerfTest {};

TEST_F(SerfIntents, a_dead_member_has_failed_and_one_that_announced_it_has_left) {
  know("a", 2);
  know("b", 3);
  receive(LeaveIntent{5, "b", false});
  EXPECT_EQ(status("b"), MemberStatus::leaving);
  dies("a");
  dies("b");
  EXPECT_EQ(status("a"), MemberStatus::failed);
  EXPECT_EQ(status("b"), MemberStatus::left);
  EXPECT_EQ(event_count(MemberEventKind::failed, "a"), 1);
  EXPECT_EQ(event_count(MemberEventKind::left, "b"), 1);
  EXPECT_EQ(event_count(MemberEventKind::failed, "b"), 0);
}

TEST_F(SerfIntents, a_leave_intent_after_the_death_turns_failed_into_left) {
  know("a", 2);
  dies("a");
  receive(LeaveIntent{5, "a", false});
  EXPECT_EQ(status("a"), MemberStatus::left);
  EXPECT_EQ(event_count(MemberEventKind::left, "a"), 1);
}

TEST_F(SerfIntents, a_leave_intent_older_than_the_join_is_ignored) {
  know("a", 2);
  receive(JoinIntent{7, "a"});
  receive(LeaveIntent{7, "a", false});
  receive(LeaveIntent{6, "a", false});
  EXPECT_EQ(status("a"), MemberStatus::alive);
  receive(LeaveIntent{8, "a", false});
  EXPECT_EQ(status("a"), MemberStatus::leaving);
  receive(JoinIntent{8, "a"});
  EXPECT_EQ(status("a"), MemberStatus::leaving);
  receive(JoinIntent{9, "a"});
  EXPECT_EQ(status("a"), MemberStatus::alive);
}

TEST_F(SerfIntents, an_intent_about_an_unknown_node_is_applied_when_it_joins) {
  receive(LeaveIntent{5, "a", false});
  know("a", 2);
  EXPECT_EQ(status("a"), MemberStatus::leaving);
  receive(JoinIntent{8, "b"});
  know("b", 3);
  receive(LeaveIntent{7, "b", false});
  EXPECT_EQ(status("b"), MemberStatus::alive);
}

TEST_F(SerfIntents, a_new_intent_is_forwarded_once_and_an_old_one_never) {
  know("a", 2);
  pass(seconds_us);
  packets.clear();
  receive(LeaveIntent{5, "a", false});
  pass(3 * seconds_us);
  const std::size_t times = sent<LeaveIntent>().size();
  EXPECT_GT(times, 0u);
  receive(LeaveIntent{5, "a", false});
  receive(LeaveIntent{4, "a", false});
  pass(3 * seconds_us);
  EXPECT_EQ(sent<LeaveIntent>().size(), times);
}

TEST_F(SerfIntents, an_intent_about_an_unknown_node_is_forwarded_once) {
  know("a", 2);
  pass(seconds_us);
  packets.clear();
  receive(LeaveIntent{5, "stranger", false});
  pass(3 * seconds_us);
  const std::size_t times = sent<LeaveIntent>().size();
  EXPECT_GT(times, 0u);
  receive(LeaveIntent{5, "stranger", false});
  pass(3 * seconds_us);
  EXPECT_EQ(sent<LeaveIntent>().size(), times);
}

TEST_F(SerfIntents, a_forged_leave_of_the_local_node_is_refuted_with_a_newer_join) {
  know("a", 2);
  receive(LeaveIntent{9, "me", false});
  EXPECT_EQ(status("me"), MemberStatus::alive);
  pass(seconds_us);
  ASSERT_FALSE(sent<JoinIntent>().empty());
  EXPECT_EQ(sent<JoinIntent>().front().second.node, "me");
  EXPECT_GT(sent<JoinIntent>().front().second.ltime, 9u);
  EXPECT_TRUE(sent<LeaveIntent>().empty());
}

TEST_F(SerfIntents, a_join_is_announced_with_the_clock_of_the_cluster) {
  SerfState remote_state;
  remote_state.ltime = 100;
  join_to(remote_state, {{node("a", 9), 1, NodeState::alive}});
  pass(seconds_us);
  ASSERT_FALSE(sent<JoinIntent>().empty());
  EXPECT_GE(sent<JoinIntent>().front().second.ltime, 99u);
  ASSERT_EQ(joins.size(), 1u);
  EXPECT_FALSE(joins[0].error.has_value());
}

TEST_F(SerfIntents, a_member_that_returns_is_alive_whatever_its_earlier_intents) {
  know("a", 2);
  receive(LeaveIntent{5, "a", false});
  dies("a");
  know("a", 2, 2);
  EXPECT_EQ(status("a"), MemberStatus::alive);
  EXPECT_EQ(event_count(MemberEventKind::joined, "a"), 2);
  receive(std::vector<Message>{Dead{2, "a", "other"}});
  EXPECT_EQ(status("a"), MemberStatus::failed);
}

TEST_F(SerfIntents, leaving_sends_the_intent_first_and_then_leaves) {
  know("a", 2);
  pass(seconds_us);
  packets.clear();
  serf.leave(now);
  act();
  pass(300 * milliseconds_us);
  EXPECT_FALSE(sent<LeaveIntent>().empty());
  EXPECT_EQ(serf.swim().leave_phase(), LeavePhase::none);
  const TimePoint begun = now;
  while (!left && now < begun + 20 * seconds_us) pass(100 * milliseconds_us);
  EXPECT_TRUE(left);
  EXPECT_GE(now - begun, 1 * seconds_us);  // it lingers
  EXPECT_LE(now - begun, 11 * seconds_us);
  EXPECT_EQ(serf.next_deadline(), never);
}

TEST_F(SerfIntents, a_leaving_node_does_not_refute_it_and_sends_no_events) {
  know("a", 2);
  serf.leave(now);
  receive(LeaveIntent{90, "me", false});
  receive(JoinIntent{95, "me"});
  EXPECT_EQ(status("me"), MemberStatus::leaving);
  EXPECT_EQ(serf.user_event(now, "e", "", false).error().code(), Errc::draining);
}

TEST_F(SerfIntents, the_state_lists_members_that_left_and_the_time_of_each_status) {
  know("a", 2);
  know("b", 3);
  know("c", 4);
  receive(JoinIntent{4, "a"});
  receive(LeaveIntent{6, "b", false});
  dies("b");
  receive(LeaveIntent{8, "c", false});
  const SerfState own_state = state();
  EXPECT_EQ(own_state.left_members, std::vector<std::string>{"b"});
  EXPECT_EQ(own_state.ltime, 9u);
  const std::map<std::string, LamportTime> times(own_state.status_ltimes.begin(),
                                                 own_state.status_ltimes.end());
  EXPECT_EQ(times.at("a"), 4u);
  EXPECT_EQ(times.at("b"), 6u);
  EXPECT_EQ(times.at("c"), 7u);  // the time of c's intent would say that it joined then
}

TEST_F(SerfIntents, a_state_turns_a_failed_member_into_one_that_left) {
  know("a", 2);
  receive(JoinIntent{4, "a"});
  dies("a");
  SerfState remote_state;
  remote_state.status_ltimes = {{"a", 6}};
  remote_state.left_members = {"a"};
  receive_state(remote_state);
  EXPECT_EQ(status("a"), MemberStatus::left);
  receive_state(remote_state);
  receive_state(remote_state);
  const SerfState own_state = state();
  const std::map<std::string, LamportTime> times(own_state.status_ltimes.begin(),
                                                 own_state.status_ltimes.end());
  EXPECT_EQ(times.at("a"), 6u);  // it does not creep up from state to state
}

TEST_F(SerfIntents, a_state_older_than_the_join_of_one_that_failed_changes_nothing) {
  know("a", 2);
  receive(JoinIntent{8, "a"});
  dies("a");
  SerfState remote_state;
  remote_state.status_ltimes = {{"a", 6}};
  remote_state.left_members = {"a"};
  receive_state(remote_state);
  EXPECT_EQ(status("a"), MemberStatus::failed);
}

TEST_F(SerfIntents, a_forged_leave_of_the_local_node_in_a_state_is_refuted) {
  know("a", 2);
  SerfState remote_state;
  remote_state.ltime = 41;  // a has heard that this node leaves, at time 40
  remote_state.status_ltimes = {{"me", 39}};
  receive_state(remote_state);
  pass(seconds_us);
  ASSERT_FALSE(sent<JoinIntent>().empty());
  EXPECT_GT(sent<JoinIntent>().front().second.ltime, 40u);
  pass(3 * seconds_us);
  packets.clear();
  remote_state.status_ltimes = {{"me", 41}};  // now it knows better
  receive_state(remote_state);
  pass(seconds_us);
  EXPECT_TRUE(sent<JoinIntent>().empty());
}

TEST_F(SerfIntents, a_member_to_be_pruned_is_removed_once_it_is_dead) {
  know("a", 2);
  receive(LeaveIntent{5, "a", true});
  EXPECT_EQ(status("a"), MemberStatus::leaving);
  dies("a");
  EXPECT_EQ(status("a"), MemberStatus::none);
  EXPECT_EQ(event_count(MemberEventKind::forgotten, "a"), 1);
  know("b", 3);
  dies("b");
  receive(LeaveIntent{6, "b", true});
  EXPECT_EQ(status("b"), MemberStatus::none);
}

TEST_F(SerfIntents, failed_members_are_reconnected_to_without_callbacks) {
  know("a", 2);
  dies("a");
  std::size_t failed = 0;
  for (int i = 0; i < 10; ++i) {
    pass(30 * seconds_us);
    for (; failed < streams.size(); ++failed)
      serf.on_stream_failed(now, streams[failed].id, Errc::node_unreachable);
    act();
  }
  const auto tries = std::ranges::count(streams, place(2), &OpenStream::to);
  EXPECT_GE(tries, 9);
  EXPECT_LE(tries, 11);
  EXPECT_TRUE(joins.empty());
}

TEST_F(SerfIntents, members_that_left_are_not_reconnected_to) {
  know("a", 2);
  receive(LeaveIntent{5, "a", false});
  dies("a");
  pass(10 * 30 * seconds_us);
  EXPECT_EQ(std::ranges::count(streams, place(2), &OpenStream::to), 0);
}

TEST_F(SerfIntents, few_failed_members_among_many_are_tried_less_often) {
  for (std::uint8_t i = 0; i < 19; ++i) know("n" + std::to_string(i), static_cast<std::uint8_t>(2 + i));
  dies("n0");
  const TimePoint end = now + 100 * 30 * seconds_us;
  std::size_t failed = 0;
  while (now < end) {  // the others live
    pass(30 * seconds_us);
    for (; failed < streams.size(); ++failed)
      serf.on_stream_failed(now, streams[failed].id, Errc::node_unreachable);
    act();
    for (std::uint8_t i = 1; i < 19; ++i)
      receive(std::vector<Message>{Alive{static_cast<std::uint32_t>(now / seconds_us),
                                         node("n" + std::to_string(i), static_cast<std::uint8_t>(2 + i))}});
  }
  const auto tries = std::ranges::count(streams, place(2), &OpenStream::to);
  EXPECT_GE(tries, 1);
  EXPECT_LE(tries, 30);
}

TEST_F(SerfIntents, a_conflict_has_the_address_and_tags_of_the_other_node) {
  know("a", 2);
  receive(std::vector<Message>{Alive{9, node("a", 7, {{"inst", "later"}})}});
  ASSERT_EQ(event_count(MemberEventKind::conflict, "a"), 1);
  const auto conflict = std::ranges::find(events, MemberEventKind::conflict, &MemberEvent::kind);
  EXPECT_EQ(conflict->other, place(7));
  EXPECT_EQ(decode_tags(conflict->payload).value().at("inst"), "later");
}

TEST_F(SerfIntents, members_have_their_tags_state_and_its_time) {
  know("a", 2, 1, {{"zone", "x"}});
  const TimePoint joined = now;
  pass(200 * milliseconds_us);
  const Member before = serf.member(now, "a").value();
  EXPECT_EQ(before.tags->at("zone"), "x");
  EXPECT_EQ(before.status, MemberStatus::alive);
  EXPECT_EQ(before.state, NodeState::alive);
  EXPECT_LE(std::abs(before.changed - joined), milliseconds_us);
  EXPECT_EQ(serf.member(now, "a")->tags, before.tags);  // decoded once
  know("a", 2, 2, {{"zone", "y"}});
  EXPECT_EQ(serf.member(now, "a")->tags->at("zone"), "y");
  EXPECT_EQ(before.tags->at("zone"), "x");
  EXPECT_EQ(serf.members(now).size(), 2u);
  EXPECT_FALSE(serf.member(now, "nobody").has_value());
}

TEST_F(SerfIntents, setting_the_same_tags_announces_nothing) {
  ASSERT_TRUE(serf.set_tags(now, {{"zone", "x"}}));
  const std::uint32_t incarnation = serf.swim().incarnation();
  ASSERT_TRUE(serf.set_tags(now, {{"zone", "x"}}));
  EXPECT_EQ(serf.swim().incarnation(), incarnation);
  EXPECT_EQ(serf.set_tags(now, {{"zone", std::string(600, 'x')}}).error().code(), Errc::too_large);
  EXPECT_EQ(serf.member(now, "me")->tags->at("zone"), "x");
}

}  // namespace
}  // namespace p2p::gossip
