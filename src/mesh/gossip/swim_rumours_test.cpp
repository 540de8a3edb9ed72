// Dissemination (docs/protocol/gossip.md, section 8), tested through SwimCore.
#include <set>

#include "gossip/swim_kit_test.hpp"

namespace p2p::gossip {
namespace {

struct SwimDisseminationTest : SwimTest {
  SwimDisseminationTest() {
    config.probe_interval_ms = 1'000'000;  // no pings between
    config.push_pull_interval_ms = 1'000'000;
  }
  void others(std::uint8_t n) {
    for (std::uint8_t i = 2; i < n + 2; ++i) know("n" + std::to_string(i), i);
    pass(20 * seconds_us);
    clear_sent();
  }
};

TEST_F(SwimDisseminationTest, messages_go_to_three_members_every_200_ms_a_limited_number_of_times) {
  others(20);
  know("new", 99);
  pass(200 * milliseconds_us);
  EXPECT_EQ(packets.size(), 3u);
  EXPECT_EQ((std::set{packets[0].to.address, packets[1].to.address, packets[2].to.address}.size()), 3u);
  pass(10 * seconds_us);
  EXPECT_EQ(sent<Alive>().size(), 8u);  // 4 * ceil(log10(22 + 1))
}

TEST_F(SwimDisseminationTest, without_messages_no_packet_is_sent_and_no_timer_set) {
  others(5);
  EXPECT_GT(core().next_deadline(), now + 60 * seconds_us);
  pass(60 * seconds_us);
  EXPECT_TRUE(packets.empty());
}

TEST_F(SwimDisseminationTest, a_single_node_with_messages_sets_no_timer_until_a_member_joins) {
  pass(1 * seconds_us);
  EXPECT_GT(core().next_deadline(), now + 60 * seconds_us);
  know("b", 2);
  EXPECT_LE(core().next_deadline(), now + 200 * milliseconds_us);
}

TEST_F(SwimDisseminationTest,
       suspects_and_recently_dead_members_get_messages_and_others_that_are_gone_do_not) {
  others(3);
  receive({Suspect{1, "n2", "x"}, Dead{1, "n3", "x"}, Dead{1, "n4", "n4"}});
  pass(5 * seconds_us);
  std::set<std::uint8_t> recipients;
  for (const SendPacket& packet : packets) recipients.insert(packet.to.address[3]);
  EXPECT_EQ(recipients, (std::set<std::uint8_t>{2, 3}));
  pass(30 * seconds_us);
  clear_sent();
  core().set_meta(now, "x");
  pass(5 * seconds_us);
  for (const SendPacket& packet : packets) EXPECT_EQ(packet.to, place(2));
  EXPECT_FALSE(packets.empty());
}

TEST_F(SwimDisseminationTest, every_packet_is_filled_with_messages_up_to_1400_bytes) {
  others(2);
  for (std::uint8_t i = 10; i < 99; ++i) know("n" + std::to_string(i), i, 1, Bytes(i, 'm'));
  clear_sent();
  receive({Ping{1, "me", {}, {}}});
  ASSERT_EQ(packets.size(), 1u);
  EXPECT_TRUE(std::holds_alternative<Ack>(packets[0].parts[0]));
  std::size_t bytes = config.encryption_bytes + 2;
  for (const Message& part : packets[0].parts) bytes += 2 + encoded_size(part);
  EXPECT_LE(bytes, 1'400u);
  EXPECT_GE(bytes, 1'390u);  // as much as fits
}

TEST_F(SwimDisseminationTest, messages_about_members_go_first_then_intents_queries_and_events) {
  others(2);
  (void)core().broadcast(now, BroadcastPriority::events,
                         "\x03"
                         "event, a long one");
  (void)core().broadcast(now, BroadcastPriority::queries, "\x04query");
  (void)core().broadcast(now, BroadcastPriority::intents, "\x01");
  know("new", 99);
  clear_sent();
  receive({Ping{1, "me", {}, {}}});
  ASSERT_EQ(packets.at(0).parts.size(), 5u);
  EXPECT_TRUE(std::holds_alternative<Alive>(packets[0].parts[1]));
  EXPECT_EQ(std::get<User>(packets[0].parts[2]).body[0], 1);
  EXPECT_EQ(std::get<User>(packets[0].parts[3]).body[0], 4);
  EXPECT_EQ(std::get<User>(packets[0].parts[4]).body[0], 3);
}

TEST_F(SwimDisseminationTest, the_sender_can_check_whether_a_message_is_still_queued) {
  others(2);
  const auto ticket = core().broadcast(now, BroadcastPriority::intents, "x");
  EXPECT_TRUE(core().is_queued(BroadcastPriority::intents, ticket));
  pass(5 * seconds_us);
  EXPECT_FALSE(core().is_queued(BroadcastPriority::intents, ticket));
  EXPECT_EQ(sent<User>().size(), 8u);
}

TEST_F(SwimDisseminationTest, user_messages_are_passed_to_the_delegate) {
  struct Listener : SwimDelegate {
    void on_user(TimePoint, const Bytes& body) override { received += body; }
    Bytes received;
  } listener;
  start(&listener);
  receive({User{"one,"}, User{"two"}});
  EXPECT_EQ(listener.received, "one,two");
  core().on_stream(now, incoming_stream | 5, User{",three"});
  act();
  EXPECT_EQ(listener.received, "one,two,three");
  EXPECT_EQ(closed, std::vector<StreamId>{incoming_stream | 5});
}

}  // namespace
}  // namespace p2p::gossip
