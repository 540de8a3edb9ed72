#include "bridge/node_selector.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

const NodeRow web{.id = "web-1",
                  .role = "worker",
                  .status = "alive",
                  .state = "degraded",
                  .tags = {{"zone", "a"}, {"disk", "ssd"}},
                  .services = {"shop", "system"}};

TEST(NodeSelector, an_empty_selector_matches_every_node) {
  EXPECT_TRUE(NodeSelector{}.empty());
  EXPECT_TRUE(NodeSelector{}.matches(web));
}

TEST(NodeSelector, one_id_pattern_must_match_and_no_exclusion) {
  const auto fits = [](std::vector<std::string> nodes) {
    return NodeSelector{.nodes = std::move(nodes)}.matches(web);
  };
  EXPECT_TRUE(fits({"db-1", "web-*"}));
  EXPECT_TRUE(fits({"web-[12]"}));
  EXPECT_TRUE(fits({"!db-*"})) << "all the rest";
  EXPECT_FALSE(fits({"web-*", "!web-1"}));
  EXPECT_FALSE(fits({"web"}));
}

TEST(NodeSelector, a_tag_is_no_label) {
  NodeRow labelled = web;
  labelled.labels = {{"env", "prod"}};
  EXPECT_TRUE((NodeSelector{.labels = {"env", "env=p*", "!zone"}}.matches(labelled)));
  EXPECT_FALSE((NodeSelector{.labels = {"env=prod", "zone=a"}}.matches(labelled)));
  EXPECT_FALSE(NodeSelector{.labels = {"!env=prod"}}.matches(
      readable_part<NodeRow>(NodeSelector::selectable_part(labelled))));
  EXPECT_FALSE(NodeSelector{.labels = {"env"}}.matches(web));
}

TEST(NodeSelector, a_term_that_no_label_can_match_is_refused) {
  for (const char* term : {"", "!", "env=", "Env=prod", "!env=prod,team=shop", "env!=prod", "rack=[1-20]"})
    EXPECT_FALSE(NodeSelector{.labels = {term}}.check()) << term;
  EXPECT_TRUE((NodeSelector{.labels = {"env", "!env=prod", "rack=[1-9]*"}}.check()));
}

TEST(NodeSelector, conditions_that_no_node_meets_select_none) {
  NodeSelector select;
  auto& ids = select.among.emplace();
  EXPECT_FALSE(select.empty());
  EXPECT_FALSE(select.matches(web));
  ids.insert("web-1");
  EXPECT_TRUE(select.matches(web));
}

TEST(NodeSelector, all_tags_must_hold) {
  const auto fits = [](std::vector<std::string> tags) {
    return NodeSelector{.tags = std::move(tags)}.matches(web);
  };
  EXPECT_TRUE(fits({"zone", "disk=s*", "!canary", "!zone=b"}));
  EXPECT_FALSE(fits({"zone=a", "disk=hdd"}));
  EXPECT_FALSE(fits({"!zone"}));
  EXPECT_FALSE(fits({"!disk=ssd"}));
}

TEST(NodeSelector, a_tag_of_a_million_exclamation_marks_does_not_overflow_the_stack) {
  EXPECT_TRUE((NodeSelector{.tags = {std::string(1'000'000, '!')}}.matches(web)));
}

TEST(NodeSelector, every_criterion_must_match_and_a_status_may_be_a_health_state) {
  EXPECT_TRUE((NodeSelector{.roles = {"worker"}, .services = {"shop"}, .status = {"alive"}}.matches(web)));
  EXPECT_TRUE((NodeSelector{.status = {"dead", "degraded"}}.matches(web)));
  EXPECT_FALSE((NodeSelector{.roles = {"coordinator"}, .services = {"shop"}}.matches(web)));
  EXPECT_FALSE((NodeSelector{.services = {"bank"}}.matches(web)));
}

TEST(NodeSelector, an_unknown_role_or_status_is_named) {
  EXPECT_TRUE((NodeSelector{.roles = {"worker"}, .status = {"left"}}.check()));
  EXPECT_EQ(NodeSelector{.roles = {"boss"}}.check().error().message(),
            "role: expected coordinator or worker");
  EXPECT_TRUE(NodeSelector{.status = {"asleep"}}.check().error().message().starts_with("status: "));
}

TEST(NodeSelector, the_number_of_patterns_is_limited) {
  NodeSelector many{.nodes = std::vector<std::string>(NodeSelector::max_terms, "web-1")};
  EXPECT_TRUE(many.check());
  many.nodes.emplace_back("web-2");
  EXPECT_EQ(many.check().error().code(), Errc::invalid_request);
}

TEST(NodeSelector, exact_ids_have_no_patterns_and_no_duplicates) {
  const NodeSelector selector{.nodes = {"web-1", "db-*", "!web-2", "web-1", "db-1"}};
  EXPECT_EQ(selector.exact_ids(), (std::vector<std::string>{"web-1", "db-1"}));
}

NodeRow machine(const char* id, std::optional<std::string> host) {
  return {.id = id, .hostname = std::move(host), .tags = {{"zone", "a"}}};
}

const NodeRows machines{machine("coordinator-8001", "Ctl.example.com"), machine("web-1", "web-1"),
                        machine("spare", "web-1"), machine("web-2", {}),
                        machine("web-10", "web-10.example.com")};

std::string selected_by(std::vector<std::string> nodes) {
  const NodeSelector selector = NodeSelector{.nodes = std::move(nodes)}.resolved(machines);
  std::string ids;
  for (const NodeRow& row : machines)
    if (selector.matches(row)) ids += (ids.empty() ? "" : " ") + row.id;
  return ids;
}

TEST(NodeSelector, ranges_and_upper_case_select_and_exclude_what_they_name) {
  EXPECT_EQ(selected_by({"web-[1-10]"}), "web-1 web-2 web-10");
  EXPECT_EQ(selected_by({"WEB-*", "!Web-[2-10]"}), "web-1");
  EXPECT_EQ(selected_by({"web-[12]"}), "web-1 web-2");
}

TEST(NodeSelector, a_host_name_counts_only_when_no_node_has_that_name) {
  EXPECT_EQ(selected_by({"web-1"}), "web-1");
  EXPECT_EQ(selected_by({"ctl"}), "coordinator-8001");
  EXPECT_EQ(selected_by({"CTL.example.com."}), "coordinator-8001");
  EXPECT_EQ(selected_by({"ct*"}), "");
  EXPECT_EQ(selected_by({"web-*", "!web-2.example.com", "!web-10.example.com"}), "web-1");
  EXPECT_EQ(selected_by({"web-10.example.org"}), "") << "it is known to be in another domain";
  EXPECT_EQ(selected_by({"*.example.org"}), "");
}

TEST(NodeSelector, a_resolved_range_covers_nodes_that_join_later_without_requiring_them) {
  const NodeSelector stored = NodeSelector{.nodes = {"web-[9-11]"}}.resolved(machines);
  EXPECT_EQ(stored.exact_ids(), std::vector<std::string>{"web-10"});
  EXPECT_TRUE(stored.matches(machine("web-11", {})));
  EXPECT_FALSE(stored.matches(machine("web-12", {})));
  EXPECT_EQ(stored.resolved(machines).nodes, stored.nodes);
}

TEST(NodeSelector, entries_without_an_effect_are_reported) {
  const NodeSelector selector{.nodes = {"web-*", "db-*", "!bd-1", "!ctl", "web-[1:3]"},
                              .tags = {"!zone=a", "!zone=b", "disk"}};
  std::string found;
  for (const auto& entry : selector.unmatched(machines))
    found += entry.term + (entry.members.empty() ? "" : ':' + entry.members.front()) + ' ';
  EXPECT_EQ(found, "db-* !bd-1 web-[1:3]:web-3 !zone=b ");
}

TEST(NodeSelector, invalid_ranges_and_ranges_in_tags_are_refused) {
  EXPECT_FALSE(NodeSelector{.nodes = {"!web-[9-1]"}}.check());
  EXPECT_FALSE((NodeSelector{.nodes = {"a[1:4000]", "b[1:4000]"}}.check()));
  EXPECT_FALSE(NodeSelector{.tags = {"!rack=[1-10]"}}.check());
  EXPECT_TRUE((NodeSelector{.tags = {"rack=[1-9]", "row=[1,3]", "rack=r[1-35]"}}.check()));
  EXPECT_FALSE(NodeSelector{.tags = {"rack=[1-35]-[1-10]"}}.check());
}

}  // namespace
}  // namespace p2p
