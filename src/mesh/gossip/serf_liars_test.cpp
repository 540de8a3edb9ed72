// Members with a valid key that send false data: nothing overflows or grows without limit, and valid data
// still gets through.
#include "gossip/serf_kit_test.hpp"

namespace p2p::gossip {
namespace {

constexpr LamportTime end_of_time = UINT64_MAX;

struct SerfForgedMessages : SerfTest {};

TEST_F(SerfForgedMessages, an_intent_from_the_far_future_is_ignored_and_later_valid_ones_are_not) {
  know("a", 2);
  receive(LeaveIntent{end_of_time, "a", false});
  EXPECT_EQ(status("a"), MemberStatus::alive);
  EXPECT_LE(serf.intent_time(), (LamportTime{1} << 20) + 2);
  receive(LeaveIntent{serf.intent_time(), "a", false});  // its own clock has seen the forged time too
  EXPECT_EQ(status("a"), MemberStatus::leaving);
}

TEST_F(SerfForgedMessages, an_event_from_the_far_future_is_not_delivered_and_later_true_ones_are) {
  receive(UserEvent{end_of_time, "lie", "", false});
  EXPECT_EQ(event_count(MemberEventKind::user_event, "lie"), 0);
  EXPECT_LE(serf.event_time(), (LamportTime{1} << 32) + 2);
  ASSERT_TRUE(serf.user_event(now, "truth", "", false));
  act();
  receive(UserEvent{serf.event_time(), "theirs", "", false});
  EXPECT_EQ(event_count(MemberEventKind::user_event, "truth"), 1);
  EXPECT_EQ(event_count(MemberEventKind::user_event, "theirs"), 1);
}

TEST_F(SerfForgedMessages, a_state_with_maximum_times_advances_each_clock_by_one_stride) {
  know("a", 2);
  SerfState lie;
  lie.ltime = lie.event_ltime = lie.query_ltime = end_of_time;
  lie.status_ltimes = {{"a", end_of_time}, {"me", end_of_time}};
  for (LamportTime i = 0; i < 1'000; ++i)
    lie.status_ltimes.emplace_back("n" + std::to_string(i), (i + 1) << 20);
  lie.left_members = {"a", "me"};
  lie.events = {{end_of_time, {{"lie", ""}}}};
  receive_state(lie);
  EXPECT_LE(serf.intent_time(), (LamportTime{1} << 20) + 2);
  EXPECT_LE(serf.event_time(), (LamportTime{1} << 32) + 2);
  EXPECT_LE(serf.query_time(), (LamportTime{1} << 32) + 2);
  EXPECT_EQ(status("a"), MemberStatus::alive);
  EXPECT_EQ(status("me"), MemberStatus::alive);
  EXPECT_EQ(event_count(MemberEventKind::user_event, "lie"), 0);
}

TEST_F(SerfForgedMessages, with_clocks_at_their_maximum_swim_still_detects_who_is_alive) {
  know("a", 2);
  for (int i = 0; i < 5'000; ++i) receive(JoinIntent{end_of_time, "a"});
  EXPECT_EQ(serf.intent_time(), UINT32_MAX);
  receive(LeaveIntent{UINT32_MAX, "me", false});  // denied as well as can be
  receive(LeaveIntent{UINT32_MAX, "a", false});
  EXPECT_EQ(status("me"), MemberStatus::alive);
  dies("a");
  know("a", 2, 2);
  EXPECT_EQ(status("a"), MemberStatus::alive);
  receive(std::vector<Message>{Dead{2, "a", "a"}});
  EXPECT_EQ(status("a"), MemberStatus::left);
  serf.leave(now);
  act();
  pass(12 * seconds_us);
  EXPECT_TRUE(left);
}

TEST_F(SerfForgedMessages, a_state_cannot_mark_a_live_member_as_left) {
  know("a", 2);
  know("b", 3);
  SerfState lie;
  lie.status_ltimes = {{"a", 1'000}, {"b", 1'000}, {"me", 1'000}};
  lie.left_members = {"a", "b", "me"};
  receive_state(lie);
  EXPECT_EQ(status("a"), MemberStatus::alive);
  EXPECT_EQ(status("b"), MemberStatus::alive);
  EXPECT_EQ(status("me"), MemberStatus::alive);
  dies("a");
  EXPECT_EQ(status("a"), MemberStatus::failed);
}

TEST_F(SerfForgedMessages, a_suspect_wrongly_marked_as_leaving_is_alive_once_it_refutes) {
  know("a", 2);
  know("b", 3);
  receive(std::vector<Message>{Suspect{1, "a", "b"}});
  SerfState lie;
  lie.status_ltimes = {{"a", 1'000}};
  lie.left_members = {"a"};
  receive_state(lie);
  EXPECT_EQ(status("a"), MemberStatus::leaving);
  know("a", 2, 2);
  EXPECT_EQ(status("a"), MemberStatus::alive);
}

TEST_F(SerfForgedMessages, huge_lists_of_unknown_members_leave_no_state_behind) {
  SerfState lie;
  for (int i = 0; i < 60'000; ++i) {
    lie.left_members.push_back("n" + std::to_string(i));
    lie.status_ltimes.emplace_back(lie.left_members.back(), 5);
  }
  receive_state(lie);
  EXPECT_EQ(serf.members(now).size(), 1u);
  const SerfState own_state = state();
  EXPECT_EQ(own_state.status_ltimes.size(), 1u);
  EXPECT_TRUE(own_state.left_members.empty());
}

TEST_F(SerfForgedMessages, thousands_of_intents_about_unknown_nodes_stay_within_the_queue_limit) {
  know("a", 2);
  for (int i = 0; i < 10'000; ++i) receive(LeaveIntent{5, "n" + std::to_string(i), false});
  pass(seconds_us);
  EXPECT_EQ(serf.members(now).size(), 2u);
}

TEST_F(SerfForgedMessages, after_a_flood_of_events_the_state_still_fits_a_message) {
  for (LamportTime ltime = 1; ltime < 3'000; ++ltime)
    receive(UserEvent{ltime, "flood", Bytes(9'000, static_cast<char>(ltime)), false});
  const SerfState own_state = state();
  EXPECT_LE(encoded_serf_size(own_state), 300u * 1024);
  EXPECT_FALSE(own_state.events.empty());
}

TEST_F(SerfForgedMessages, a_forged_event_time_in_a_join_does_not_suppress_later_events) {
  SerfState lie;
  lie.event_ltime = end_of_time;
  join_to(lie, {{node("a", 9), 1, NodeState::alive}});
  receive(UserEvent{serf.event_time(), "truth", "", false});
  EXPECT_EQ(event_count(MemberEventKind::user_event, "truth"), 1);
}

TEST_F(SerfForgedMessages, invalid_messages_change_nothing) {
  know("a", 2);
  const std::size_t events_before = events.size();
  for (int type = 0; type < 256; ++type) {
    for (const char* rest : {"", "\xc0", "\x80", "\xdf\xff\xff\xff\xff", "\x81\xa5LTime\xcf\xff\xff\xff"}) {
      std::vector<Message> parts;
      parts.emplace_back(User{static_cast<char>(type) + std::string(rest)});
      receive(std::move(parts));
      serf.on_stream(now, incoming_stream | 5,
                     PushPull{true, {}, static_cast<char>(type) + std::string(rest)});
      act();
    }
  }
  EXPECT_EQ(serf.members(now).size(), 2u);
  for (std::size_t i = events_before; i < events.size(); ++i)
    EXPECT_EQ(events[i].kind, MemberEventKind::user_event);  // an empty map is an event without a name
}

}  // namespace
}  // namespace p2p::gossip
