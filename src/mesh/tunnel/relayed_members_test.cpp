#include "tunnel/relayed_members.hpp"

#include <array>
#include <random>

#include <gtest/gtest.h>

#include "tunnel/member_feed.hpp"
#include "tunnel/tunnel_message.hpp"

namespace p2p {
namespace {

using std::chrono::seconds;

ClusterMember dialling(const std::string& id, const std::string& instance = "1-a",
                       MemberStatus status = MemberStatus::alive) {
  ClusterMember member;
  member.id = id;
  member.status = status;
  member.tags = {
      {"inst", instance}, {std::string(dial_out_tag), "1"}, {std::string(site_tag), id.substr(0, 4)}};
  return member;
}

Value decoded(std::string_view bytes) {
  TunnelMessageReader reader(max_hub_message);
  reader.add(bytes);
  return reader.next().value_or(std::nullopt).value_or(Value());
}

class RelayedMembersTest : public testing::Test {
 protected:
  void announce(const std::string& hub, const std::vector<ClusterMember>& rows) {
    MemberFeed feed;
    for (const ClusterMember& row : rows) feed.set(row);
    ASSERT_TRUE(members.apply(hub, decoded(feed.since(0)), now));
  }
  /// After so much time: the status and the hubs of a member.
  std::string after(seconds time, const std::string& id) {
    (void)members.update(now, events);
    (void)members.update(now += time, events);
    const auto found = members.members().find(id);
    std::string text(found == members.members().end() ? "unknown" : status_name(found->second.status));
    if (found != members.members().end())
      for (const std::string& hub : found->second.via) text += ' ' + hub;
    return text;
  }

  RelayedMembers members{"lyon0", "lyon"};
  Instant now{seconds(1000)};
  std::vector<gossip::MemberEvent> events;
};

TEST_F(RelayedMembersTest, only_new_rows_count_against_the_limit) {
  MemberFeed feed;
  const auto change = [&](const std::string& prefix, const std::string& instance) {
    for (std::size_t i = 0; i <= RelayedMembers::max_rows / 2; ++i)
      feed.set(dialling(prefix + std::to_string(i), instance));
    feed.advance();
    return members.apply("hub", decoded(feed.since(feed.version() - 1)), now);
  };
  announce("hub", {});
  EXPECT_TRUE(change("till", "1-a"));
  const std::size_t bytes = feed.bytes();
  EXPECT_TRUE(change("till", "2-a"));
  EXPECT_EQ(feed.bytes(), bytes);
  EXPECT_FALSE(change("shop", "1-a"));
  EXPECT_EQ(feed.bytes(), 2 * bytes);
}

TEST_F(RelayedMembersTest, a_member_is_alive_while_any_hub_lists_it_then_suspected_for_a_minute) {
  announce("a", {dialling("edge")});
  announce("b", {dialling("edge")});
  EXPECT_EQ(after(seconds(500), "edge"), "alive a b");
  members.lose("a");
  EXPECT_EQ(after(seconds(500), "edge"), "alive b");
  announce("b", {});
  EXPECT_EQ(after(seconds(59), "edge"), "suspected");
  EXPECT_EQ(after(seconds(1), "edge"), "dead");
  EXPECT_EQ(after(seconds(10), "edge"), "unknown");
  using Kind = gossip::MemberEventKind;
  EXPECT_TRUE(std::ranges::equal(events, std::array{Kind::joined, Kind::suspected, Kind::failed}, {},
                                 &gossip::MemberEvent::kind));
}

TEST_F(RelayedMembersTest, a_slow_hub_hides_neither_a_goodbye_nor_a_restart) {
  announce("a", {dialling("edge")});
  announce("b", {dialling("edge", "1-a", MemberStatus::left)});
  EXPECT_EQ(after({}, "edge"), "left");
  announce("b", {dialling("edge", "2-a")});
  EXPECT_EQ(after({}, "edge"), "alive b");
}

TEST_F(RelayedMembersTest, without_hubs_the_own_site_stays_callable_and_gets_a_minute_when_one_returns) {
  announce("a", {dialling("lyon1"), dialling("oslo1")});
  EXPECT_EQ(after({}, "lyon1"), "alive a");
  members.lose("a");
  EXPECT_EQ(after(seconds(3600), "oslo1"), "dead");
  EXPECT_EQ(after({}, "lyon1"), "suspected");
  announce("a", {});
  EXPECT_EQ(after(seconds(59), "lyon1"), "suspected");
  EXPECT_EQ(after(seconds(1), "lyon1"), "dead");
}

TEST_F(RelayedMembersTest, a_hub_cannot_announce_a_coordinator_that_dials_out_or_replace_a_live_member) {
  ClusterMember forged = dialling("ctl"), direct;
  forged.tags.set("role", "coordinator");
  announce("a", {forged});
  EXPECT_EQ(after({}, "ctl"), "alive a");
  const ClusterView relayed({members.members().at("ctl")});
  EXPECT_EQ(relayed.find("ctl")->role(), "worker");
  direct.id = "ctl";
  EXPECT_FALSE(with_relayed(ClusterView({direct}), relayed).find("ctl")->dials_out());
  direct.status = MemberStatus::left;
  EXPECT_TRUE(with_relayed(ClusterView({direct}), relayed).find("ctl")->dials_out());
}

TEST_F(RelayedMembersTest, a_damaged_announcement_changes_nothing) {
  announce("a", {dialling("edge")});
  for (const Value& row :
       {member_row(dialling("../x")), member_row(dialling("x")).set("port", 70'000), Value("x")})
    EXPECT_FALSE(members.apply("a", {{"complete", true}, {"rows", Value::array({row})}}, now));
  EXPECT_EQ(after({}, "edge"), "alive a");
}

TEST(RelayedMembers, follow_a_feed_whatever_versions_they_miss) {
  for (unsigned seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    MemberFeed feed;
    RelayedMembers members("self", "");
    std::vector<gossip::MemberEvent> events;
    std::uint64_t version = 0;
    for (int turn = 0; turn < 200; ++turn) {
      const std::string id = "n" + std::to_string(random() % 30);
      random() % 3 == 0 ? feed.erase(id) : feed.set(dialling(id, std::to_string(turn)));
      if (random() % 2 == 0) continue;
      feed.advance();
      if (random() % 3 == 0 || version == feed.version()) continue;
      const Instant now{seconds(turn)};
      ASSERT_TRUE(members.apply("a", decoded(feed.since(std::exchange(version, feed.version()))), now));
      (void)members.update(now, events);
      std::map<std::string, Value> alive;  // the tag `inst` of each
      for (const auto& [name, member] : members.members())
        if (member.status == MemberStatus::alive) alive[name] = member.tag("inst");
      ASSERT_EQ(alive.size(), feed.rows().size());
      for (const auto& [name, row] : feed.rows()) ASSERT_EQ(alive[name], row["tags"]["inst"]);
    }
  }
}

TEST(TunnelMessage, survives_any_cut_and_one_over_the_limit_is_refused_by_its_head) {
  const Value message{{"type", "row"}, {"text", std::string(5000, 'x')}};
  const std::string bytes = encode_tunnel_message(message);
  EXPECT_LT(bytes.size(), 200U);
  TunnelMessageReader reader(max_node_message), strict(1000);
  for (const char byte : bytes) {
    EXPECT_EQ(reader.next().value(), std::nullopt);
    reader.add({&byte, 1});
  }
  EXPECT_EQ(reader.next().value(), message);
  strict.add(bytes.substr(0, 8));
  EXPECT_FALSE(strict.next());
}

}  // namespace
}  // namespace p2p
