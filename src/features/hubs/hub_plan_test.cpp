#include "hubs/hub_plan.hpp"

#include <gmock/gmock.h>

#include "fleet/hub_loss.hpp"

namespace p2p {
namespace {

using testing::HasSubstr;

struct HubPlan : testing::Test {
  AccessTable table;
  std::vector<ClusterMember> members;

  HubPlan() { add_hub("hub1"); }

  void add_hub(const std::string& id) { ASSERT_TRUE(table.set_hub({id, id + ".example:443", 8443})); }
  ClusterMember& add_node(const std::string& id, const std::string& role = "worker",
                          const std::string& level = "8") {
    ClusterMember& member = members.emplace_back();
    member.id = id;
    member.endpoint = Endpoint::parse("10.0.0.6", 8001).value();
    member.tags = {{"inst", "1"}, {"role", role}, {"proto_level", level}};
    return member;
  }
  ClusterMember& add_edge(const std::string& id, std::vector<std::string> via) {
    ClusterMember& member = add_node(id);
    member.tags = {{"inst", "1"}, {std::string(dial_out_tag), "1"}};
    member.via = std::move(via);
    return member;
  }
  static std::string verdict(const Result<void>& checked) {
    return checked ? "ok" : checked.error().message();
  }
  std::string adding(const std::string& id) const {
    return verdict(check_hub_candidate(ClusterView(members), id));
  }
  std::string removing(const std::string& id) const {
    return verdict(Acceptance().check(HubLoss::of({id}, table, ClusterView(members)).risks()));
  }
};

TEST_F(HubPlan, a_member_of_gossip_tries_the_inner_address_first) {
  add_node("hub1");
  add_hub("hub2");
  EXPECT_EQ(hub_targets(table, ClusterView(members), {}),
            (std::vector<HubTarget>{{"hub1", {{"10.0.0.6", 8443}, {"hub1.example", 443}}},
                                    {"hub2", {{"hub2.example", 443}}}}));
}

TEST_F(HubPlan, a_node_that_dials_out_uses_each_public_or_configured_address_once) {
  add_node("hub1");
  EXPECT_EQ(
      hub_targets(table, ClusterView(members), {"hub1.example:443", "old.example:444"}),
      (std::vector<HubTarget>{{"hub1", {{"hub1.example", 443}}, true}, {"", {{"old.example", 444}}, true}}));
}

TEST_F(HubPlan, only_a_listed_node_listens_as_a_hub) {
  const Endpoint listen = Endpoint::parse("10.0.0.6", 8001).value();
  EXPECT_FALSE(own_hub_settings(table, "web", listen));
  const HubSettings settings = own_hub_settings(table, "hub1", listen).value_or(HubSettings());
  EXPECT_EQ(settings.listen.port, 8443);
  EXPECT_FALSE(settings.admits_users);
}

TEST_F(HubPlan, tunnels_refuse_other_clusters_and_removed_nodes) {
  const std::string ours(32, 'a'), theirs(32, 'b');
  const WallTime now{std::chrono::days(20'000)};
  ASSERT_TRUE(table.remove_node("gone", now));
  const auto identify = [&](const CertificateIdentity& peer) {
    return identify_member(std::make_shared<const AccessTable>(table), ours,
                           {.uri = peer.uri(), .valid_until = now});
  };
  EXPECT_EQ(identify({ours, "worker", "web"}).value().node_id, "web");
  EXPECT_FALSE(identify({theirs, "worker", "web"}));
  EXPECT_FALSE(identify({ours, "worker", "gone"}));
}

TEST_F(HubPlan, a_hub_listens_on_the_port_of_its_address_unless_that_is_privileged) {
  EXPECT_EQ(requested_hub("a", {"a.example:1024"}).port, 1024);
  EXPECT_EQ(requested_hub("a", {"a.example:1023"}).port, 8443);
  EXPECT_EQ(requested_hub("a", {"a.example:443", 9000}).port, 9000);
}

TEST_F(HubPlan, an_invalid_member_of_a_request_is_named) {
  const std::vector<std::pair<std::string, Value>> wrong{{"address", 7},  {"address", ""}, {"port", 0},
                                                         {"port", 65536}, {"port", "80"},  {"users", "yes"}};
  for (const auto& [name, value] : wrong) {
    const auto hub = from_request<AddHubRequest>(Value{{"address", "a.example:443"}}.set(name, value));
    ASSERT_FALSE(hub) << name;
    EXPECT_THAT(hub.error().message(), testing::StartsWith(name + ':'));
  }
}

TEST_F(HubPlan, a_new_hub_must_be_a_live_node_that_others_can_reach) {
  add_node("web");
  add_node("off").status = MemberStatus::dead;
  add_edge("edge", {"hub1"});
  EXPECT_EQ(adding("web"), "ok");
  EXPECT_EQ(adding("typo"), "no node typo");
  EXPECT_THAT(adding("off"), HasSubstr("start it first"));
  EXPECT_THAT(adding("edge"), HasSubstr("dials out itself"));
}

TEST_F(HubPlan, a_hub_is_not_removed_while_it_is_the_only_way_to_a_machine) {
  add_hub("hub2");
  add_edge("a", {"hub1", "hub2"});
  add_edge("b", {"hub1"});
  add_edge("c", {"hub1"});
  EXPECT_THAT(removing("hub1"), HasSubstr("only hub of b, c;"));
  EXPECT_EQ(removing("hub2"), "ok");
}

TEST_F(HubPlan, the_loss_of_hubs_names_the_machines_that_depend_or_may_depend_on_them) {
  const auto losing = [this](const std::set<std::string>& nodes) {
    return HubLoss::of(nodes, table, ClusterView(members)).text();
  };
  add_hub("hub2");
  add_edge("a", {"hub1", "hub2"});
  EXPECT_EQ(losing({"a"}), "");
  EXPECT_EQ(losing({"hub1"}), "hub1 is a hub that no machine depends on");
  add_edge("off", {}).status = MemberStatus::dead;
  EXPECT_THAT(losing({"hub1"}), HasSubstr("may have no other hub: off"));
  EXPECT_EQ(losing({"hub1", "hub2"}), "hub1, hub2 are the only hubs of a, off");
}

TEST_F(HubPlan, the_last_hub_is_kept_for_machines_that_are_off_but_not_for_forgotten_ones) {
  add_edge("forgotten", {}).is_dropped = true;
  EXPECT_EQ(removing("hub1"), "ok");
  add_edge("off", {}).status = MemberStatus::dead;
  EXPECT_THAT(removing("hub1"), HasSubstr("only hub of off;"));
}

}  // namespace
}  // namespace p2p
