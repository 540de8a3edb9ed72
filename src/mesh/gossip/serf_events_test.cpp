#include "gossip/serf_kit_test.hpp"

namespace p2p::gossip {
namespace {

struct SerfEvents : SerfTest {
  void give(LamportTime ltime, std::string name, Bytes payload = {}) {
    receive(UserEvent{ltime, std::move(name), std::move(payload), false});
  }
  [[nodiscard]] std::ptrdiff_t user_event_count(std::string_view name) const {
    return event_count(MemberEventKind::user_event, name);
  }
};

TEST_F(SerfEvents, a_local_event_is_delivered_locally_and_sent) {
  know("a", 2);
  EXPECT_EQ(serf.user_event(now, "deploy", "v1", true).value(), 1u);
  EXPECT_EQ(serf.user_event(now, "deploy", "v2", true).value(), 2u);
  act();
  EXPECT_EQ(user_event_count("deploy"), 2);
  pass(seconds_us);
  ASSERT_FALSE(sent<UserEvent>().empty());
  EXPECT_TRUE(sent<UserEvent>().front().second.coalesce);
}

TEST_F(SerfEvents, a_node_can_send_the_same_event_twice) {
  ASSERT_TRUE(serf.user_event(now, "deploy", "v1", false));
  ASSERT_TRUE(serf.user_event(now, "deploy", "v1", false));
  act();
  EXPECT_EQ(user_event_count("deploy"), 2);
}

TEST_F(SerfEvents, the_maximum_size_is_512_bytes) {
  EXPECT_TRUE(serf.user_event(now, "0123456789", Bytes(502, 'x'), false));
  EXPECT_EQ(serf.user_event(now, "0123456789", Bytes(503, 'x'), false).error().code(), Errc::too_large);
  EXPECT_EQ(serf.user_event(now, "", "x", false).error().code(), Errc::invalid_params);
}

TEST_F(SerfEvents, is_delivered_and_forwarded_once_whatever_its_path) {
  know("a", 2);
  give(5, "e", "p");
  give(5, "e", "p");
  SerfState remote_state;
  remote_state.event_ltime = 6;
  remote_state.events = {{5, {{"e", "p"}}}};
  receive_state(remote_state);
  EXPECT_EQ(user_event_count("e"), 1);
  pass(10 * seconds_us);
  const std::size_t times = sent<UserEvent>().size();
  EXPECT_GT(times, 0u);
  give(5, "e", "p");
  pass(10 * seconds_us);
  EXPECT_EQ(sent<UserEvent>().size(), times);
}

TEST_F(SerfEvents, missed_events_in_a_push_pull_are_delivered_in_order) {
  SerfState remote_state;
  remote_state.event_ltime = 10;
  remote_state.events = {{9, {{"third", ""}}}, {7, {{"first", ""}, {"second", ""}}}};
  receive_state(remote_state);
  std::vector<std::string> names;
  for (const MemberEvent& event : events)
    if (event.kind == MemberEventKind::user_event) names.push_back(event.name);
  EXPECT_EQ(names, (std::vector<std::string>{"first", "second", "third"}));
  EXPECT_EQ(serf.event_time(), 10u);
  EXPECT_EQ(state().events.size(), 2u);
}

TEST_F(SerfEvents, events_received_by_push_pull_are_not_forwarded) {
  know("a", 2);
  SerfState remote_state;
  remote_state.event_ltime = 10;
  remote_state.events = {{9, {{"e", ""}}}};
  receive_state(remote_state);
  pass(5 * seconds_us);
  EXPECT_TRUE(sent<UserEvent>().empty());
}

TEST_F(SerfEvents, at_the_first_join_old_events_are_ignored) {
  SerfState remote_state;
  remote_state.event_ltime = 10;
  remote_state.events = {{9, {{"old", ""}}}};
  join_to(remote_state, {{node("a", 9), 1, NodeState::alive}});
  EXPECT_EQ(user_event_count("old"), 0);
  give(9, "old");
  EXPECT_EQ(user_event_count("old"), 0);
  give(10, "new");
  EXPECT_EQ(user_event_count("new"), 1);
}

TEST_F(SerfEvents, at_a_later_join_missed_events_are_delivered) {
  join_to({}, {{node("a", 9), 1, NodeState::alive}});
  SerfState remote_state;
  remote_state.event_ltime = 10;
  remote_state.events = {{9, {{"missed", ""}}}};
  join_to(remote_state, {{node("a", 9), 1, NodeState::alive}});
  EXPECT_EQ(user_event_count("missed"), 1);
}

TEST_F(SerfEvents, a_join_by_another_node_does_not_suppress_events) {
  SerfState remote_state;
  remote_state.event_ltime = 10;
  remote_state.events = {{9, {{"theirs", ""}}}};
  serf.on_stream(now, incoming_stream | 7, PushPull{true, {}, encode_serf(remote_state)});
  act();
  EXPECT_EQ(user_event_count("theirs"), 1);
}

TEST_F(SerfEvents, an_event_too_large_for_a_packet_is_sent_by_push_pull_only) {
  know("a", 2);
  give(5, "big", Bytes(5'000, 'x'));
  EXPECT_EQ(user_event_count("big"), 1);
  pass(10 * seconds_us);  // gossip about "a" has been sent by then
  wakes = 0;
  pass(4 * seconds_us);
  EXPECT_LT(wakes, 8u);  // probes; no gossip, which would be 20
  EXPECT_TRUE(sent<UserEvent>().empty());
  EXPECT_EQ(state().events.size(), 1u);
}

}  // namespace
}  // namespace p2p::gossip
