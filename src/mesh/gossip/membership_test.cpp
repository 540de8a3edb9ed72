// The membership rules (docs/protocol/gossip.md, section 6), tested through SwimCore.
#include "gossip/membership.hpp"

#include "gossip/swim_kit_test.hpp"

namespace p2p::gossip {
namespace {

using MembershipTest = SwimTest;
using Kind = MemberEventKind;

TEST_F(MembershipTest, a_node_begins_as_its_only_member_alive_with_incarnation_one) {
  EXPECT_EQ(core().members().size(), 1u);
  EXPECT_EQ(state("me"), NodeState::alive);
  EXPECT_EQ(record("me").incarnation, 1u);
  EXPECT_EQ(core().incarnation(), 1u);
}

TEST_F(MembershipTest, an_alive_message_of_an_unknown_node_adds_it_and_is_forwarded) {
  know("b", 2);
  EXPECT_EQ(state("b"), NodeState::alive);
  EXPECT_TRUE(happened(Kind::joined, "b"));
  EXPECT_TRUE(has_sent<Alive>([](const Alive& a) { return a.info->name == "b"; }));
}

TEST_F(MembershipTest, an_alive_message_with_a_known_incarnation_changes_nothing) {
  know("b", 2, 3, "old");
  clear_sent();
  know("b", 2, 3, "new");
  know("b", 2, 2, "new");
  EXPECT_EQ(record("b").info->meta, "old");
  EXPECT_TRUE(events.empty());
}

TEST_F(MembershipTest, a_member_at_a_refused_address_is_never_added) {
  config.accepts_address = [](const Endpoint& at) { return at.address[3] < 100; };
  know("b", 2);
  clear_sent();
  know("far", 100);
  know("b", 100, 9);
  PushPull state;
  state.nodes.push_back({node("far", 101), 1, NodeState::alive});
  state.nodes.push_back({node("near", 3), 1, NodeState::alive});
  respond_on_stream(incoming_stream | 1, std::move(state));
  EXPECT_EQ(core().members().size(), 3u) << "me, b and near";
  EXPECT_EQ(record("b").info->endpoint, place(2));
  EXPECT_FALSE(happened(Kind::conflict, "b"));
  EXPECT_FALSE(happened(Kind::joined, "far"));
  EXPECT_TRUE(happened(Kind::joined, "near"));
  EXPECT_EQ(core().rejected_addresses(), 3u);
}

TEST_F(MembershipTest, other_tags_at_a_higher_incarnation_are_an_update) {
  know("b", 2, 1, "old");
  clear_sent();
  know("b", 2, 2, "new");
  EXPECT_EQ(record("b").info->meta, "new");
  EXPECT_TRUE(happened(Kind::updated, "b"));
  EXPECT_FALSE(happened(Kind::joined, "b"));
}

TEST_F(MembershipTest, unchanged_info_with_a_higher_incarnation_keeps_the_shared_object) {
  know("b", 2, 1);
  const NodeInfoPtr before = record("b").info;
  know("b", 2, 2);
  EXPECT_EQ(record("b").info, before);
  EXPECT_EQ(record("b").incarnation, 2u);
  EXPECT_FALSE(happened(Kind::updated, "b"));
}

TEST_F(MembershipTest, a_live_name_at_another_address_is_a_conflict_reported_once_a_second) {
  know("b", 2);
  for (int i = 0; i < 5; ++i) know("b", 3, 9);
  EXPECT_EQ(record("b").info->endpoint, place(2));
  EXPECT_EQ(std::ranges::count(events, Kind::conflict, &MemberEvent::kind), 1);
  EXPECT_EQ(events.back().other, place(3));
  pass(1 * seconds_us);
  know("b", 3, 9);
  EXPECT_EQ(std::ranges::count(events, Kind::conflict, &MemberEvent::kind), 2);
}

TEST_F(MembershipTest, the_local_name_at_another_address_is_a_conflict_too) {
  know("me", 9, 7);
  EXPECT_TRUE(happened(Kind::conflict, "me"));
  EXPECT_EQ(core().incarnation(), 1u);
}

class MovingTest : public MembershipTest {
 protected:
  MovingTest() {
    config.is_same_process = [](const Bytes& known, const Bytes& announced) { return known == announced; };
  }
};

TEST_F(MovingTest, a_running_process_may_change_its_address) {
  know("b", 2, 1, "start 1");
  know("b", 3, 2, "start 1");
  EXPECT_EQ(record("b").info->endpoint, place(3));
  EXPECT_TRUE(happened(Kind::updated, "b"));
  know("b", 2, 1, "start 1");
  EXPECT_EQ(record("b").info->endpoint, place(3)) << "an old message";
  EXPECT_FALSE(happened(Kind::conflict, "b"));
  know("b", 4, 9, "start 2");
  EXPECT_EQ(record("b").info->endpoint, place(3));
  EXPECT_TRUE(happened(Kind::conflict, "b"));
}

TEST_F(MovingTest, the_own_new_address_is_announced_and_old_messages_about_it_are_no_conflict) {
  know("b", 2);
  clear_sent();
  const Bytes meta = core().me()->meta;
  core().set_address(now, place(9));
  pass(1 * seconds_us);
  EXPECT_TRUE(has_sent<Alive>([](const Alive& a) {
    return a.info->name == "me" && a.info->endpoint == place(9) && a.incarnation == 2;
  }));
  know("me", 1, 1, meta);
  EXPECT_FALSE(happened(Kind::conflict, "me"));
  EXPECT_EQ(core().incarnation(), 2u);
  know("me", 1, 2, meta);
  EXPECT_EQ(core().incarnation(), 3u) << "refuted";
}

TEST_F(MembershipTest, a_node_that_left_can_return_at_another_address_at_once) {
  know("b", 2);
  receive({Dead{1, "b", "b"}});
  know("b", 3, 1);
  EXPECT_EQ(record("b").info->endpoint, place(3));
  EXPECT_EQ(state("b"), NodeState::alive);
}

TEST_F(MembershipTest, the_name_of_a_dead_node_can_be_reused_after_30_seconds) {
  know("b", 2);
  receive({Dead{1, "b", "c"}});
  pass(29 * seconds_us);
  know("b", 3, 1);
  EXPECT_EQ(state("b"), NodeState::dead);
  pass(2 * seconds_us);
  know("b", 3, 1);
  EXPECT_EQ(state("b"), NodeState::alive);
  EXPECT_EQ(record("b").info->endpoint, place(3));
}

TEST_F(MembershipTest, invalid_node_info_is_refused) {
  receive({Alive{1, node("", 2)}});
  receive({Alive{1, node(std::string(256, 'n'), 2)}});
  receive({Alive{1, node("meta", 2, Bytes(513, 'm'))}});
  receive({Alive{1, node("v1", 2, {}, {0, 5, 2, 2, 5, 5})}});
  receive({Alive{1, node("v2", 2, {}, {1, 0, 2, 2, 5, 5})}});
  receive({Alive{1, node("v3", 2, {}, {4, 3, 2, 2, 5, 5})}});
  receive({Alive{1, nullptr}});
  EXPECT_EQ(core().members().size(), 1u);
}

TEST_F(MembershipTest, port_zero_means_the_local_port) {
  receive({Alive{1, new NodeInfo("b", place(2, 0), {})}});
  EXPECT_EQ(record("b").info->endpoint, place(2, 7946));
}

TEST_F(MembershipTest, over_the_limit_no_new_members_are_added) {
  config.max_members = 2;
  know("b", 2);
  know("c", 3);
  EXPECT_EQ(core().members().size(), 2u);
}

TEST_F(MembershipTest, a_suspicion_of_an_unknown_node_or_an_old_incarnation_is_ignored) {
  know("b", 2, 5);
  receive({Suspect{9, "nobody", "c"}, Suspect{4, "b", "c"}});
  EXPECT_EQ(state("b"), NodeState::alive);
  EXPECT_EQ(core().members().size(), 2u);
}

TEST_F(MembershipTest, a_suspicion_with_the_same_incarnation_is_applied_and_forwarded) {
  know("b", 2, 5);
  receive({Suspect{5, "b", "c"}});
  EXPECT_EQ(state("b"), NodeState::suspect);
  EXPECT_TRUE(happened(Kind::suspected, "b"));
  EXPECT_TRUE(has_sent<Suspect>([](const Suspect& s) { return s.node == "b" && s.from == "c"; }));
}

TEST_F(MembershipTest, a_suspicion_by_another_accuser_is_forwarded_and_a_repeated_one_is_not) {
  for (std::uint8_t i = 2; i < 8; ++i) know("n" + std::to_string(i), i);
  receive({Suspect{1, "n2", "n3"}});
  pass(3 * seconds_us);  // told
  clear_sent();
  receive({Suspect{1, "n2", "n3"}});
  EXPECT_FALSE(has_sent<Suspect>([](const Suspect& s) { return s.from == "n3"; }));
  receive({Suspect{1, "n2", "n4"}});
  EXPECT_TRUE(has_sent<Suspect>([](const Suspect& s) { return s.from == "n4"; }));
}

TEST_F(MembershipTest, a_suspect_that_does_not_answer_is_dead_at_its_deadline) {
  config.probe_interval_ms = 100'000;  // no probe of mine interferes
  config.suspicion_max_ms = 0;
  start();
  know("b", 2);
  receive({Suspect{1, "b", "c"}});
  pass(399 * seconds_us);
  EXPECT_EQ(state("b"), NodeState::suspect);
  pass(2 * seconds_us);
  EXPECT_EQ(state("b"), NodeState::dead);
  EXPECT_TRUE(happened(Kind::failed, "b"));
}

TEST_F(MembershipTest, a_suspect_that_answers_with_a_higher_incarnation_is_alive_again) {
  know("b", 2);
  receive({Suspect{1, "b", "c"}});
  know("b", 2, 1);
  EXPECT_EQ(state("b"), NodeState::suspect);  // the same one proves nothing
  know("b", 2, 2);
  EXPECT_EQ(state("b"), NodeState::alive);
  EXPECT_TRUE(happened(Kind::alive_again, "b"));
  receive({Suspect{2, "b", "d"}});  // and a new accusation begins from its beginning
  EXPECT_EQ(state("b"), NodeState::suspect);
}

TEST_F(MembershipTest, a_suspicion_of_the_local_node_is_refuted_and_lowers_its_health) {
  know("b", 2);
  receive({Suspect{4, "me", "b"}});
  EXPECT_EQ(core().incarnation(), 5u);
  EXPECT_EQ(record("me").incarnation, 5u);
  EXPECT_EQ(core().health_score(), 1u);
  EXPECT_TRUE(has_sent<Alive>([](const Alive& a) { return a.info->name == "me" && a.incarnation == 5; }));
}

TEST_F(MembershipTest, a_suspect_is_pinged_once_more_before_it_is_declared_dead) {
  config.probe_interval_ms = 100'000;  // no probe of mine interferes; the suspicion lasts 400 s
  config.suspicion_max_ms = 0;
  config.probe_timeout_ms = 500;
  start();
  know("b", 2);
  receive({Suspect{1, "b", "c"}});
  pass(399 * seconds_us);
  clear_sent();
  pass(600 * milliseconds_us);
  ASSERT_EQ(sent<Ping>().size(), 1u);
  EXPECT_EQ(sent<Ping>()[0].second.node, "b");
  ASSERT_EQ(sent<Suspect>().size(), 1u);
  EXPECT_EQ(sent<Suspect>()[0].second.node, "b");
  know("b", 2, 2);
  pass(10 * seconds_us);
  EXPECT_EQ(state("b"), NodeState::alive);
  EXPECT_FALSE(happened(Kind::failed, "b"));
}

TEST_F(MembershipTest, old_or_dead_messages_about_the_local_node_are_refuted) {
  know("b", 2);
  receive({Dead{1, "me", "b"}});
  EXPECT_EQ(core().incarnation(), 2u);
  receive({Alive{2, node("me", 1)}});  // what this node sent itself
  EXPECT_EQ(core().incarnation(), 2u);
  receive({Alive{1, node("me", 1, "old tags")}});  // before that
  EXPECT_EQ(core().incarnation(), 2u);
  receive({Alive{2, node("me", 1, "other tags")}});
  EXPECT_EQ(core().incarnation(), 3u);
  receive({Alive{8, node("me", 1)}});  // of an earlier life
  EXPECT_EQ(core().incarnation(), 9u);
  EXPECT_EQ(state("me"), NodeState::alive);
}

TEST_F(MembershipTest, a_repeated_suspicion_triggers_the_refutation_again) {
  const auto refutes = [](const Alive& a) { return a.info->name == "me" && a.incarnation == 2; };
  know("b", 2);
  receive({Suspect{1, "me", "b"}});
  pass(5 * seconds_us);  // until it has been sent often enough
  clear_sent();
  const std::uint32_t health = core().health_score();
  receive({Suspect{1, "me", "b"}});
  EXPECT_EQ(core().incarnation(), 2u);
  EXPECT_EQ(core().health_score(), health);  // it is no new trouble
  EXPECT_TRUE(has_sent<Alive>(refutes));
  pass(5 * seconds_us);
  clear_sent();
  receive({Dead{1, "me", "b"}});
  EXPECT_EQ(core().incarnation(), 2u);
  EXPECT_TRUE(has_sent<Alive>(refutes));
}

TEST_F(MembershipTest, a_suspicion_with_a_forged_high_incarnation_is_refuted) {
  std::uint32_t before = 1;
  for (int i = 0; i < 5; ++i) {
    receive({Suspect{UINT32_MAX, "me", "b"}});
    EXPECT_GT(core().incarnation(), before);
    EXPECT_LE(core().incarnation(), max_unchecked_incarnation + 15 * (max_incarnation_step + 1));
    before = core().incarnation();
    receive({Dead{UINT32_MAX - 1, "me", "b"}, Alive{UINT32_MAX, node("me", 1, "made up")}});
    EXPECT_EQ(state("me"), NodeState::alive);
  }
  core().set_meta(now, "mine");
  EXPECT_EQ(record("me").info->meta, "mine") << "and my tags can still change";
  EXPECT_GT(core().incarnation(), before);
  EXPECT_EQ(core().forged_incarnations().count, 15u);
  EXPECT_EQ(core().forged_incarnations().last, "me");
}

TEST_F(MembershipTest, a_forged_high_incarnation_does_not_lock_out_a_node) {
  know("b", 2, 5, "true");
  know("c", 3);
  // The forged message arrives here; b, which has received it too, refutes it.
  know("b", 2, UINT32_MAX, "made up");
  EXPECT_EQ(record("b").incarnation, max_unchecked_incarnation);
  know("b", 2, max_unchecked_incarnation + 1, "true");
  EXPECT_EQ(record("b").info->meta, "true");
  receive({Dead{UINT32_MAX, "b", "b"}});
  EXPECT_EQ(state("b"), NodeState::left);
  know("b", 2, record("b").incarnation + 1, "true");
  EXPECT_EQ(state("b"), NodeState::alive);
  EXPECT_FALSE(has_sent<Dead>([](const Dead& d) { return d.incarnation == UINT32_MAX; }))
      << "it is not forwarded either";
  // A new member whose first received message was forged.
  know("d", 4, UINT32_MAX, "made up");
  know("d", 4, record("d").incarnation + 1, "true");
  EXPECT_EQ(record("d").info->meta, "true");
}

TEST_F(MembershipTest, a_node_catches_up_with_an_incarnation_many_steps_ahead) {
  know("b", 2, 5);
  constexpr std::uint32_t far = max_unchecked_incarnation + 3 * max_incarnation_step;
  receive({Suspect{5, "b", "c"}});
  know("b", 2, far);
  EXPECT_EQ(state("b"), NodeState::alive);
  for (int i = 0; i < 4; ++i) know("b", 2, far);
  EXPECT_EQ(record("b").incarnation, far) << "step by step as high as it is";
  const std::uint64_t leaps = core().forged_incarnations().count;
  know("b", 2, far + 1);
  EXPECT_EQ(core().forged_incarnations().count, leaps);
}

TEST_F(MembershipTest, the_ack_to_a_ping_with_a_suspicion_contains_the_refutation) {
  know("b", 2);
  pass(3 * seconds_us);
  clear_sent();
  receive({Ping{7, "me", place(2), "b"}, Suspect{1, "me", "b"}});
  ASSERT_EQ(packets.size(), 1u);
  ASSERT_EQ(packets[0].parts.size(), 2u);
  EXPECT_EQ(std::get<Ack>(packets[0].parts[0]).seq, 7u);
  EXPECT_EQ(std::get<Alive>(packets[0].parts[1]).incarnation, 2u);
}

TEST_F(MembershipTest, a_death_reported_by_others_is_failed_and_by_the_node_itself_is_left) {
  know("b", 2);
  know("c", 3);
  receive({Dead{1, "b", "c"}, Dead{1, "c", "c"}});
  EXPECT_EQ(state("b"), NodeState::dead);
  EXPECT_EQ(state("c"), NodeState::left);
  EXPECT_TRUE(happened(Kind::failed, "b"));
  EXPECT_TRUE(happened(Kind::left, "c"));
}

TEST_F(MembershipTest, an_old_or_repeated_death_is_ignored) {
  know("b", 2, 5);
  receive({Dead{4, "b", "c"}});
  EXPECT_EQ(state("b"), NodeState::alive);
  receive({Dead{5, "b", "c"}});
  receive({Dead{5, "b", "b"}});
  EXPECT_EQ(state("b"), NodeState::dead);
  EXPECT_FALSE(happened(Kind::left, "b"));
}

TEST_F(MembershipTest, the_dead_are_alive_only_with_a_higher_incarnation) {
  know("b", 2, 5);
  receive({Dead{5, "b", "c"}});
  know("b", 2, 5);
  EXPECT_EQ(state("b"), NodeState::dead);
  clear_sent();
  know("b", 2, 6);
  EXPECT_EQ(state("b"), NodeState::alive);
  EXPECT_TRUE(happened(Kind::joined, "b"));
}

TEST_F(MembershipTest, changed_local_tags_are_announced_with_a_new_incarnation) {
  know("b", 2);
  core().set_meta(now, "tags");
  act();
  EXPECT_EQ(core().incarnation(), 2u);
  EXPECT_EQ(core().me()->meta, "tags");
  EXPECT_EQ(record("me").info, core().me());
  EXPECT_TRUE(happened(Kind::updated, "me"));
  EXPECT_TRUE(has_sent<Alive>([](const Alive& a) { return a.info->meta == "tags" && a.incarnation == 2; }));
}

TEST_F(MembershipTest, dead_members_are_removed_after_a_day) {
  config.probe_interval_ms = 60'000;
  start();
  for (std::uint8_t i = 2; i < 4; ++i) know("n" + std::to_string(i), i);
  receive({Dead{1, "n2", "n3"}, Dead{1, "n3", "n3"}});
  pass(23 * 3'600 * seconds_us);
  EXPECT_EQ(core().members().size(), 3u);
  pass(2 * 3'600 * seconds_us);
  EXPECT_EQ(core().members().size(), 1u);
  EXPECT_TRUE(happened(Kind::forgotten, "n2"));
  EXPECT_TRUE(happened(Kind::forgotten, "n3"));
}

TEST_F(MembershipTest, of_many_members_that_have_left_the_latest_are_kept_and_all_dead_ones) {
  config.max_left = 2;
  start();
  know("dead", 9);
  receive({Dead{1, "dead", "other"}});
  for (std::uint8_t i = 2; i < 7; ++i) {
    const std::string name = "n" + std::to_string(i);
    know(name, i);
    receive({Dead{1, name, name}});
    pass(10 * seconds_us);
  }
  EXPECT_EQ(core().members().size(), 7u) << "messages about them may be on their way";
  pass(600 * seconds_us);
  EXPECT_EQ(core().members().size(), 4u);
  for (const char* name : {"n2", "n3", "n4"}) EXPECT_TRUE(happened(Kind::forgotten, name)) << name;
}

TEST_F(MembershipTest, a_member_can_be_removed_on_request_but_not_the_local_node) {
  know("b", 2);
  receive({Suspect{1, "b", "c"}});
  core().forget(now, "b");
  core().forget(now, "me");
  core().forget(now, "nobody");
  act();
  EXPECT_EQ(core().members().size(), 1u);
  EXPECT_TRUE(happened(Kind::forgotten, "b"));
  pass(60 * seconds_us);  // its suspicion is gone as well
}

TEST_F(MembershipTest, a_leave_is_sent_until_enough_nodes_know_and_probes_are_answered_for_a_second) {
  know("b", 2);
  pass(2 * seconds_us);
  clear_sent();
  core().leave(now);
  act();
  EXPECT_EQ(state("me"), NodeState::left);
  EXPECT_TRUE(
      has_sent<Dead>([](const Dead& d) { return d.node == "me" && d.from == "me" && d.incarnation == 1; }));
  while (core().leave_phase() == LeavePhase::broadcasting) pass(10 * milliseconds_us);
  EXPECT_FALSE(left);
  clear_sent();
  receive({Ping{9, "me", {}, "b"}});
  EXPECT_EQ(sent<Ack>().size(), 1u);
  pass(900 * milliseconds_us);
  EXPECT_FALSE(left);
  pass(110 * milliseconds_us);
  EXPECT_TRUE(left);
  EXPECT_EQ(core().next_deadline(), never);
}

TEST_F(MembershipTest, a_leave_ends_after_six_seconds_at_most) {
  config.retransmit_mult = 1'000;
  config.probe_interval_ms = 1'000'000;
  know("b", 2);
  core().leave(now);
  act();
  pass(5'900 * milliseconds_us);
  EXPECT_FALSE(left);
  pass(200 * milliseconds_us);
  EXPECT_TRUE(left);
}

TEST_F(MembershipTest, a_single_node_leaves_at_once) {
  core().leave(now);
  act();
  EXPECT_TRUE(left);
}

TEST_F(MembershipTest, a_leaving_node_does_not_refute) {
  know("b", 2);
  core().leave(now);
  act();
  receive({Suspect{1, "me", "b"}, Dead{1, "me", "b"}, Alive{9, node("me", 1)}});
  EXPECT_EQ(core().incarnation(), 1u);
  EXPECT_EQ(state("me"), NodeState::left);
}

}  // namespace
}  // namespace p2p::gossip
