// SwimCore itself: its delegate, its deadlines, and hostile input.
#include "gossip/swim_core.hpp"

#include "gossip/swim_kit_test.hpp"

namespace p2p::gossip {
namespace {

using SwimCoreTest = SwimTest;

TEST_F(SwimCoreTest, the_delegate_sees_each_change_first_and_can_change_its_kind) {
  struct Serf : SwimDelegate {
    MemberEventKind on_member_change(TimePoint, MemberEventKind kind, Record& record) override {
      if (kind != MemberEventKind::failed) return kind;
      record.status = MemberStatus::left;  // it had announced its leave
      return MemberEventKind::left;
    }
  } serf;
  start(&serf);
  know("b", 2);
  receive({Dead{1, "b", "c"}});
  EXPECT_TRUE(happened(MemberEventKind::joined, "b"));
  EXPECT_TRUE(happened(MemberEventKind::left, "b"));
  EXPECT_FALSE(happened(MemberEventKind::failed, "b"));
  EXPECT_EQ(record("b").status, MemberStatus::left);
  EXPECT_EQ(state("b"), NodeState::dead);
}

TEST_F(SwimCoreTest, serfs_fields_of_a_record_survive_changes_and_shuffles) {
  know("b", 2);
  core().record("b")->status_ltime = 77;
  for (std::uint8_t i = 3; i < 30; ++i) know("n" + std::to_string(i), i);
  know("b", 2, 5, "tags");
  pass(60 * seconds_us);
  EXPECT_EQ(record("b").status_ltime, 77u);
  EXPECT_EQ(core().record("nobody"), nullptr);
}

TEST_F(SwimCoreTest, a_timer_that_comes_too_early_does_nothing) {
  know("b", 2);
  pass(3 * seconds_us);
  clear_sent();
  const TimePoint next = core().next_deadline();
  core().on_timer(next - 1);
  act();
  EXPECT_TRUE(packets.empty());
  EXPECT_EQ(core().next_deadline(), next);
}

TEST_F(SwimCoreTest, after_an_hour_without_timers_a_node_continues_without_a_burst_of_packets) {
  for (std::uint8_t i = 2; i < 10; ++i) know("n" + std::to_string(i), i);
  pass(5 * seconds_us);
  clear_sent();
  now += 3'600 * seconds_us;
  core().on_timer(now);
  act();
  EXPECT_LE(packets.size(), 8u);
  EXPECT_GT(core().next_deadline(), now);
}

TEST_F(SwimCoreTest, the_next_deadline_is_always_in_the_future) {
  for (std::uint8_t i = 2; i < 10; ++i) know("n" + std::to_string(i), i);
  for (int i = 0; i < 1'000; ++i) {
    now = core().next_deadline();
    core().on_timer(now);
    ASSERT_GT(core().next_deadline(), now);
  }
}

TEST_F(SwimCoreTest, invalid_messages_change_no_member_and_get_no_reply) {
  Prng random(3);
  config.probe_interval_ms = 1'000'000;
  know("b", 2);
  pass(5 * seconds_us);
  clear_sent();
  for (int i = 0; i < 10'000; ++i) {
    const auto number = static_cast<std::uint32_t>(random.next());
    const std::string name(random.below(40), 'x');
    receive({Ack{number, Bytes(random.below(99), 'a')}, Nack{number}, Suspect{number, name, name},
             Dead{number, name, name}, Ping{number, "not me", {}, name}, PushPull{}, ErrorReply{name}});
    core().on_stream(now, random.next(), Nack{number});
    core().on_stream_failed(now, random.next(), Errc::timeout);
  }
  EXPECT_EQ(core().members().size(), 2u);
  EXPECT_EQ(state("b"), NodeState::alive);
  EXPECT_TRUE(packets.empty());
  EXPECT_TRUE(replies.empty());
}

TEST_F(SwimCoreTest, the_number_of_members_is_limited) {
  config.max_members = 1'000;
  for (int i = 0; i < 5'000; ++i) receive({Alive{1, node("n" + std::to_string(i), 2)}});
  EXPECT_EQ(core().members().size(), 1'000u);
}

TEST_F(SwimCoreTest, a_slowed_node_waits_longer_before_it_suspects_a_silent_member_and_declares_it_dead) {
  core().set_slowdown(now, 8);
  know("b", 2);
  pass(8 * seconds_us);
  EXPECT_EQ(state("b"), NodeState::alive);
  pass(30 * seconds_us);
  EXPECT_EQ(state("b"), NodeState::suspect);
  pass(5 * seconds_us);
  EXPECT_EQ(state("b"), NodeState::dead);

  core().set_slowdown(now, 1);
  know("c", 3);
  pass(20 * seconds_us);
  EXPECT_EQ(state("c"), NodeState::dead);
}

}  // namespace
}  // namespace p2p::gossip
