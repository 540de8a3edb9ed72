#include "node/node_events.hpp"

#include <gtest/gtest.h>

#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

using Kind = gossip::MemberEventKind;

/// Simulates changes of other nodes, as views and events of gossip.
class NodeEventsTest : public testing::Test {
 protected:
  static ClusterMember member(const std::string& id, gossip::Tags tags = {},
                              MemberStatus status = MemberStatus::alive) {
    ClusterMember result;
    result.id = id;
    result.status = status;
    tags.try_emplace("inst", "1-aaaa");
    result.tags = std::move(tags);
    result.is_self = id == "self";
    return result;
  }
  void see(std::vector<ClusterMember> members,
           const std::vector<std::pair<Kind, std::string>>& happened = {}) {
    std::vector<gossip::MemberEvent> list;
    for (const auto& [kind, id] : happened) {
      gossip::MemberEvent& event = list.emplace_back();
      event.kind = kind;
      event.node = gossip::NodeInfoPtr(new gossip::NodeInfo(id, {}, {}));
    }
    node_events.cluster_changed(std::make_shared<const ClusterView>(std::move(members)), list);
  }
  /// The events since the last call: "web-1 joined", "web-1/shop loaded".
  std::vector<std::string> changes() {
    std::vector<std::string> all;
    for (; const auto event = events.after(seen); seen = event->sequence) {
      const std::string& text = event->text;
      const auto of = [&](std::string_view name) {
        const auto at = text.find('"' + std::string(name) + "\":\"");
        if (at == std::string::npos) return std::string();
        const auto begin = at + name.size() + 4;
        return text.substr(begin, text.find('"', begin) - begin);
      };
      const std::string service = of("service");
      all.push_back(of("node_id") + (service.empty() ? "" : '/' + service) + ' ' + of("change"));
      last = event;
    }
    return all;
  }

  using Changes = std::vector<std::string>;

  ManualClock clock;
  LiveEvents events{"run"};
  NodeEvents node_events{events, "self",
                         [](const ClusterMember& member) {
                           return NodeRow{.id = member.id,
                                          .role = std::string(member.role()),
                                          .status = std::string(status_name(member.status))};
                         },
                         clock, [this](std::string event) { shared.push_back(std::move(event)); }};
  std::vector<std::string> shared;
  std::uint64_t seen = 0;
  LiveEvents::EventPtr last;
};

TEST_F(NodeEventsTest, membership_changes_are_reported_in_the_order_of_gossip) {
  see({member("self"), member("web-1")}, {{Kind::joined, "web-1"}});
  EXPECT_EQ(changes(), Changes{"web-1 joined"});
  see({member("self"), member("web-1")}, {{Kind::suspected, "web-1"}, {Kind::alive_again, "web-1"}});
  EXPECT_EQ(changes(), (Changes{"web-1 suspected", "web-1 alive"})) << "though the view shows neither";
  see({member("self"), member("web-1", {}, MemberStatus::dead)}, {{Kind::failed, "web-1"}});
  EXPECT_EQ(changes(), Changes{"web-1 dead"});
  see({member("self")}, {{Kind::forgotten, "web-1"}});
  EXPECT_EQ(changes(), Changes{"web-1 forgotten"});
  EXPECT_NE(last->text.find("\"status\":\"dead\""), std::string::npos) << "as it was seen last";
  see({member("self"), member("web-1", {}, MemberStatus::left)},
      {{Kind::joined, "web-1"}, {Kind::left, "web-1"}});
  EXPECT_EQ(changes(), (Changes{"web-1 joined", "web-1 left"}));
}

TEST_F(NodeEventsTest, an_event_has_the_state_of_its_node_at_that_time) {
  see({member("self"), member("web-1", {}, MemberStatus::dead)},
      {{Kind::suspected, "web-1"}, {Kind::failed, "web-1"}});
  (void)changes();
  EXPECT_TRUE(events.after(0)->is_of({.status = {"suspected"}}));
  EXPECT_TRUE(events.after(1)->is_of({.status = {"dead"}}));
  EXPECT_FALSE(events.after(1)->is_of({.status = {"alive"}}));
  see({member("self")}, {{Kind::joined, "short"}, {Kind::forgotten, "short"}});
  EXPECT_EQ(changes(), (Changes{"short joined", "short forgotten"})) << "no view has it";
}

TEST_F(NodeEventsTest, tags_report_draining_and_degraded_nodes) {
  see({member("self"), member("web-1")}, {{Kind::joined, "web-1"}});
  (void)changes();
  see({member("self"), member("web-1", {{"drain", "1"}})});
  EXPECT_EQ(changes(), Changes{"web-1 draining"});
  see({member("self"), member("web-1", {{"drain", "1"}})});
  EXPECT_EQ(changes(), Changes{}) << "once";
  see({member("self"), member("web-1")});
  EXPECT_EQ(changes(), Changes{"web-1 ready"});
  see({member("self", {{"deg", "loop"}}), member("web-1", {{"deg", "loop"}})});
  EXPECT_EQ(changes(), (Changes{"self degraded", "web-1 degraded"}));
  EXPECT_NE(last->text.find("\"degraded\":\"loop\""), std::string::npos);
  see({member("self"), member("web-1", {{"deg", "loop"}}, MemberStatus::dead)}, {{Kind::failed, "web-1"}});
  EXPECT_EQ(changes(), (Changes{"web-1 dead", "self ready"}));
  see({member("self"), member("web-1")}, {{Kind::joined, "web-1"}});
  EXPECT_EQ(changes(), Changes{"web-1 joined"}) << "not also ready";
  see({member("self"), member("new", {{"drain", "1"}})}, {{Kind::joined, "new"}});
  EXPECT_EQ(changes(), (Changes{"new joined", "new draining"}));
}

TEST_F(NodeEventsTest, a_local_drain_is_reported_at_once_and_only_once) {
  node_events.drain_changed(true, {.id = "self"});
  see({member("self", {{"drain", "1"}})});
  node_events.drain_changed(false, {.id = "self"});
  see({member("self")});
  EXPECT_EQ(changes(), (Changes{"self draining", "self ready"}));
}

TEST_F(NodeEventsTest, a_node_whose_restart_was_not_seen_is_reported_as_joined) {
  see({member("self"), member("web-1", {{"svc", "a"}})}, {{Kind::joined, "web-1"}});
  (void)changes();
  see({member("self"), member("web-1", {{"inst", "2-bbbb"}, {"svc", ""}})});
  EXPECT_EQ(changes(), Changes{"web-1 joined"}) << "and its services have not been removed";
}

TEST_F(NodeEventsTest, other_nodes_say_that_a_service_was_reloaded_or_has_failed) {
  const auto view = std::make_shared<const ClusterView>(std::vector{member("self"), member("web-1")});
  const auto tell = [&](std::string_view text) {
    gossip::MemberEvent event;
    event.kind = Kind::user_event;
    event.name = NodeEvents::shared_event;
    event.payload.assign(text.begin(), text.end());
    node_events.cluster_changed(view, {event});
  };
  tell(R"({"node_id":"web-1","service":"shop","change":"failed","reason":"no main.py","generation":3})");
  EXPECT_EQ(changes(), Changes{"web-1/shop failed"});
  EXPECT_NE(last->text.find("no main.py"), std::string::npos);
  for (const char* odd : {"", "{}", "[1]", R"({"node_id":"self","service":"shop","change":"failed"})",
                          R"({"node_id":"gone","service":"shop","change":"failed"})",
                          R"({"node_id":"web-1","service":"Shop?","change":"failed"})",
                          R"({"node_id":"web-1","service":"shop","change":"removed"})"})
    tell(odd);
  EXPECT_EQ(changes(), Changes{});
}

TEST_F(NodeEventsTest, services_of_other_nodes_are_reported_unless_their_tag_is_truncated) {
  see({member("self"), member("web-1", {{"svc", "a,b"}})}, {{Kind::joined, "web-1"}});
  EXPECT_EQ(changes(), Changes{"web-1 joined"}) << "it brought them along";
  see({member("self"), member("web-1", {{"svc", "b,c"}})});
  EXPECT_EQ(changes(), (Changes{"web-1/c loaded", "web-1/a removed"}));
  see({member("self"), member("web-1", {{"svc", "b,+3"}})});
  EXPECT_EQ(changes(), Changes{});
}

}  // namespace
}  // namespace p2p
