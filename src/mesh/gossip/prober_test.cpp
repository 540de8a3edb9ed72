// Failure detection (docs/protocol/gossip.md, section 7), tested through SwimCore.
#include "gossip/prober.hpp"

#include <set>

#include "gossip/swim_kit_test.hpp"

namespace p2p::gossip {
namespace {

struct ProberTest : SwimTest {
  ProberTest() { config.push_pull_interval_ms = 1'000'000; }
  /// Adds `count` other members, n2 and on, and sends all queued broadcasts.
  void others(std::uint8_t n) {
    for (std::uint8_t i = 2; i < n + 2; ++i) know("n" + std::to_string(i), i);
    ack_all(5);
    clear_sent();
  }
  /// Runs for some seconds in which every ping gets an Ack.
  void ack_all(int seconds_) {
    for (int i = 0; i < seconds_ * 100; ++i) {
      pass(10 * milliseconds_us);
      ack_pings();
    }
  }
  void ack_pings() {
    for (const auto& [to, ping] : sent<Ping>()) {
      pinged.push_back(ping.node);
      last_ping_at = now;
      acked.push_back(ping.seq);
      packets.clear();
      receive({Ack{ping.seq, std::nullopt}}, to);
    }
    packets.clear();
  }
  /// Runs until this node sends its next ping.
  Ping next_ping() {
    clear_sent();
    for (int i = 0; i < 20'000 && sent<Ping>().empty(); ++i) pass(milliseconds_us);
    last_ping_at = now;
    const auto pings = sent<Ping>();
    return pings.empty() ? Ping{} : pings.front().second;
  }
  std::vector<std::string> pinged;
  std::vector<std::uint32_t> acked;
  TimePoint last_ping_at = 0;
};

TEST_F(ProberTest, each_member_is_probed_once_a_round_one_each_second) {
  others(5);
  pinged.clear();
  ack_all(25);
  EXPECT_EQ(pinged.size(), 25u);
  for (std::size_t i = 2; i < 7; ++i) {
    const auto times = std::ranges::count(pinged, "n" + std::to_string(i));
    EXPECT_GE(times, 4);
    EXPECT_LE(times, 6);
  }
}

TEST_F(ProberTest, dead_members_members_that_left_and_the_local_node_are_not_probed) {
  others(4);
  receive({Dead{1, "n2", "n3"}, Dead{1, "n3", "n3"}});
  pinged.clear();
  ack_all(12);
  EXPECT_EQ(std::set(pinged.begin(), pinged.end()), (std::set<std::string>{"n4", "n5"}));
}

TEST_F(ProberTest, a_ping_has_its_target_and_the_address_for_the_ack) {
  others(1);
  const Ping ping = next_ping();
  EXPECT_EQ(ping.node, "n2");
  EXPECT_EQ(ping.source, place(1));
  EXPECT_EQ(ping.source_node, "me");
}

TEST_F(ProberTest, round_trip_times_are_measured_for_direct_acks) {
  others(6);
  const std::uint64_t before = core().last_probe_result().number;
  Ping ping = next_ping();
  pass(30 * milliseconds_us);
  receive({Ack{ping.seq, std::nullopt}});
  EXPECT_EQ(core().last_probe_result().number, before + 1);
  EXPECT_EQ(core().last_probe_result().node->name, ping.node);
  EXPECT_GE(core().last_probe_result().round_trip, 30 * milliseconds_us);
  EXPECT_LE(core().last_probe_result().round_trip, 31 * milliseconds_us);
  ping = next_ping();
  pass(600 * milliseconds_us);
  receive({Ack{ping.seq, std::nullopt}});
  EXPECT_EQ(core().last_probe_result().number, before + 1)
      << "not a direct round trip, since relays were asked";
}

TEST_F(ProberTest, a_ping_to_a_suspect_includes_the_suspicion) {
  others(1);
  receive({Suspect{1, "n2", "c"}});
  pass(1500 * milliseconds_us);
  const auto pinged_with = std::ranges::find_if(
      packets, [](const SendPacket& p) { return std::holds_alternative<Ping>(p.parts[0]); });
  ASSERT_NE(pinged_with, packets.end());
  ASSERT_GE(pinged_with->parts.size(), 2u);
  EXPECT_EQ(std::get<Suspect>(pinged_with->parts[1]).from, "me");
}

TEST_F(ProberTest, without_an_ack_an_indirect_and_a_tcp_ping_follow_after_half_a_second) {
  others(6);
  const Ping ping = next_ping();
  pass(499 * milliseconds_us);
  EXPECT_TRUE(sent<IndirectPing>().empty());
  pass(2 * milliseconds_us);
  const auto requests = sent<IndirectPing>();
  ASSERT_EQ(requests.size(), 3u);
  for (const auto& [to, request] : requests) {
    EXPECT_EQ(request.node, ping.node);
    EXPECT_EQ(request.seq, ping.seq);
    EXPECT_TRUE(request.nack);
    EXPECT_NE(to, request.target);
    EXPECT_NE(to, place(1));
  }
  ASSERT_EQ(streams.size(), 1u);
  EXPECT_EQ(std::get<Ping>(streams[0].first).seq, ping.seq);
  EXPECT_EQ(streams[0].to, requests[0].second.target);
}

TEST_F(ProberTest, older_protocol_versions_get_no_nack_request_and_no_tcp_ping) {
  for (std::uint8_t i = 2; i < 4; ++i)
    receive({Alive{1, node("n" + std::to_string(i), i, {}, {1, 2, 2, 2, 5, 5})}});
  (void)next_ping();
  pass(600 * milliseconds_us);
  ASSERT_EQ(sent<IndirectPing>().size(), 1u);
  EXPECT_FALSE(sent<IndirectPing>()[0].second.nack);
  EXPECT_TRUE(streams.empty());
}

TEST_F(ProberTest, a_node_without_a_direct_or_indirect_ack_is_suspected_after_a_second) {
  others(6);
  const Ping ping = next_ping();
  pass(999 * milliseconds_us);
  EXPECT_EQ(state(ping.node), NodeState::alive);
  pass(2 * milliseconds_us);
  EXPECT_EQ(state(ping.node), NodeState::suspect);
  EXPECT_EQ(core().probes_failed_of_last_ten(), 1u);
}

TEST_F(ProberTest, a_late_ack_through_a_relay_counts) {
  others(6);
  const Ping ping = next_ping();
  pass(990 * milliseconds_us);
  receive({Ack{ping.seq, std::nullopt}}, place(200));
  pass(500 * milliseconds_us);
  EXPECT_EQ(state(ping.node), NodeState::alive);
}

TEST_F(ProberTest, an_ack_with_another_sequence_number_is_ignored) {
  others(6);
  const Ping ping = next_ping();
  receive({Ack{ping.seq + 1, std::nullopt}, Ack{ping.seq - 1, std::nullopt}});
  pass(1010 * milliseconds_us);
  EXPECT_EQ(state(ping.node), NodeState::suspect);
}

TEST_F(ProberTest, an_ack_over_tcp_counts) {
  others(6);
  const Ping ping = next_ping();
  pass(600 * milliseconds_us);
  ASSERT_EQ(streams.size(), 1u);
  respond_on_stream(streams[0].id, Ack{ping.seq, std::nullopt});
  pass(500 * milliseconds_us);
  EXPECT_EQ(state(ping.node), NodeState::alive);
  EXPECT_EQ(core().probes_failed_of_last_ten(), 0u);
}

TEST_F(ProberTest, a_failed_tcp_ping_changes_nothing) {
  others(6);
  const Ping ping = next_ping();
  pass(600 * milliseconds_us);
  respond_on_stream(streams.at(0).id, Ack{ping.seq + 1, std::nullopt});
  core().on_stream_failed(now, streams.at(0).id, Errc::timeout);
  pass(500 * milliseconds_us);
  EXPECT_EQ(state(ping.node), NodeState::suspect);
}

TEST_F(ProberTest, missing_nacks_lower_the_local_health_and_received_ones_do_not) {
  others(6);
  const Ping first = next_ping();
  pass(600 * milliseconds_us);
  for (int i = 0; i < 9; ++i) receive({Nack{first.seq}});
  pass(401 * milliseconds_us);
  EXPECT_EQ(state(first.node), NodeState::suspect);
  EXPECT_EQ(core().health_score(), 0u);

  if (sent<Ping>().size() < 2) (void)next_ping();
  const Ping second = sent<Ping>().back().second;
  pass(600 * milliseconds_us);
  receive({Nack{second.seq}});
  pass(500 * milliseconds_us);
  EXPECT_EQ(core().health_score(), 2u);  // three relays, one nack
}

TEST_F(ProberTest, a_failed_probe_without_relays_lowers_the_local_health_and_a_success_raises_it) {
  others(1);
  (void)next_ping();
  pass(1001 * milliseconds_us);
  EXPECT_EQ(core().health_score(), 1u);
  const Ping ping = sent<Ping>().back().second;
  receive({Ack{ping.seq, std::nullopt}});
  EXPECT_EQ(core().health_score(), 0u);
}

TEST_F(ProberTest, a_node_with_low_health_waits_longer_for_acks) {
  others(6);
  for (std::uint32_t i = 1; i < 4; ++i) receive({Suspect{i, "me", "n2"}});
  ASSERT_EQ(core().health_score(), 3u);
  const Ping ping = next_ping();
  pass(3'900 * milliseconds_us);
  EXPECT_EQ(state(ping.node), NodeState::alive);
  pass(200 * milliseconds_us);
  EXPECT_EQ(state(ping.node), NodeState::suspect);
}

TEST_F(ProberTest, after_a_long_probe_one_missed_probe_follows_at_once) {
  others(6);
  for (std::uint32_t i = 1; i < 4; ++i) receive({Suspect{i, "me", "n2"}});
  (void)next_ping();
  pass(3'500 * milliseconds_us);
  clear_sent();
  const Ping ping = next_ping();
  EXPECT_NE(ping.seq, 0u);
  EXPECT_LE(now, last_ping_at + 501 * milliseconds_us);
  clear_sent();
  receive({Ack{ping.seq, std::nullopt}});
  EXPECT_TRUE(sent<Ping>().empty());  // one, not three
}

TEST_F(ProberTest, a_ping_is_acknowledged_only_if_it_names_the_local_node) {
  receive({Ping{7, "me", place(9, 99), "b"}}, place(2));
  ASSERT_EQ(sent<Ack>().size(), 1u);
  EXPECT_EQ(sent<Ack>()[0].first, place(9, 99));
  EXPECT_FALSE(sent<Ack>()[0].second.payload.has_value());
  receive({Ping{8, "me", {}, {}}}, place(2));
  EXPECT_EQ(sent<Ack>()[1].first, place(2));
  receive({Ping{9, "other", {}, {}}});
  EXPECT_EQ(sent<Ack>().size(), 2u);
  receive({Ping{9, "", {}, {}}});  // for any node
  EXPECT_EQ(sent<Ack>().size(), 3u);
}

TEST_F(ProberTest, an_indirect_ping_is_sent_under_a_new_sequence_number_and_its_ack_forwarded) {
  receive({IndirectPing{77, place(5), "five", true, place(3), "three"}}, place(2));
  ASSERT_EQ(sent<Ping>().size(), 1u);
  EXPECT_EQ(sent<Ping>()[0].first, place(5));
  const Ping ping = sent<Ping>()[0].second;
  EXPECT_EQ(ping.node, "five");
  EXPECT_EQ(ping.source, place(1));
  receive({Ack{ping.seq, Bytes("coordinate")}}, place(5));
  ASSERT_EQ(sent<Ack>().size(), 1u);
  EXPECT_EQ(sent<Ack>()[0].first, place(3));
  EXPECT_EQ(sent<Ack>()[0].second.seq, 77u);
  EXPECT_FALSE(sent<Ack>()[0].second.payload.has_value());
  pass(2 * seconds_us);
  EXPECT_TRUE(sent<Nack>().empty());
}

TEST_F(ProberTest, a_nack_is_sent_if_requested_and_the_target_does_not_respond_in_half_a_second) {
  receive(
      {IndirectPing{77, place(5), "five", true, {}, {}}, IndirectPing{78, place(6), "six", false, {}, {}}},
      place(2));
  const auto pings = sent<Ping>();
  pass(499 * milliseconds_us);
  EXPECT_TRUE(sent<Nack>().empty());
  pass(2 * milliseconds_us);
  ASSERT_EQ(sent<Nack>().size(), 1u);
  EXPECT_EQ(sent<Nack>()[0].first, place(2));
  EXPECT_EQ(sent<Nack>()[0].second.seq, 77u);
  receive({Ack{pings.at(0).second.seq, std::nullopt}});  // too late
  EXPECT_TRUE(sent<Ack>().empty());
}

TEST_F(ProberTest, the_number_of_pending_indirect_pings_is_limited) {
  config.max_relays = 3;
  for (std::uint32_t i = 0; i < 10; ++i) receive({IndirectPing{i, place(5), "five", true, {}, {}}});
  EXPECT_EQ(sent<Ping>().size(), 3u);
  pass(600 * milliseconds_us);
  receive({IndirectPing{99, place(5), "five", true, {}, {}}});
  EXPECT_EQ(sent<Ping>().size(), 4u);
}

TEST_F(ProberTest, a_node_passed_to_probe_soon_is_probed_at_once) {
  others(20);
  clear_sent();
  core().probe_soon(now, "n7");
  act();
  ASSERT_EQ(sent<Ping>().size(), 1u);
  EXPECT_EQ(sent<Ping>()[0].second.node, "n7");
}

TEST_F(ProberTest, nodes_passed_to_probe_soon_wait_for_the_running_probe_and_go_before_others) {
  others(20);
  const Ping running = next_ping();
  core().probe_soon(now, running.node);
  core().probe_soon(now, running.node == "n7" ? "n9" : "n7");
  core().probe_soon(now, running.node == "n8" ? "n9" : "n8");
  act();
  EXPECT_EQ(sent<Ping>().size(), 1u);
  receive({Ack{running.seq, std::nullopt}});
  ASSERT_EQ(sent<Ping>().size(), 2u);
  EXPECT_EQ(sent<Ping>()[1].second.node, running.node == "n7" ? "n9" : "n7");
}

TEST_F(ProberTest, probe_soon_accepts_ten_known_nodes_a_second) {
  others(40);
  core().probe_soon(now, "me");
  core().probe_soon(now, "nobody");
  act();
  EXPECT_TRUE(sent<Ping>().empty());
  for (std::size_t i = 2; i < 42; ++i) {
    core().probe_soon(now, "n" + std::to_string(i));
    act();
    if (sent<Ping>().size() == i - 1) receive({Ack{sent<Ping>().back().second.seq, std::nullopt}});
  }
  EXPECT_EQ(sent<Ping>().size(), 10u);
  pass(1 * seconds_us);
  ack_pings();
  clear_sent();
  core().probe_soon(now, "n41");
  act();
  EXPECT_EQ(sent<Ping>().size(), 1u);
}

TEST_F(ProberTest, failures_among_the_last_ten_probes_are_counted) {
  config.suspicion_mult = 1'000;
  others(3);
  config.max_health_score = 0;
  for (int i = 0; i < 100; ++i) pass(seconds_us);
  EXPECT_EQ(core().probes_failed_of_last_ten(), 10u);
  ack_all(60);
  EXPECT_EQ(core().probes_failed_of_last_ten(), 0u);
}

}  // namespace
}  // namespace p2p::gossip
