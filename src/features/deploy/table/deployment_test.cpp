#include "deploy/table/deployment.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using Kind = Wanted::Kind;

NodeRow row(const char* id, const char* role = "worker") { return {.id = id, .role = role}; }

Deployment web_check() {
  Deployment deployment{.service = "web_check", .package = "new", .select = {.roles = {"worker"}}};
  deployment.rollout = {.status = RolloutStatus::done, .package = "new", .step = 2, .steps = 2};
  deployment.rollout.nodes = {{.id = "w1", .step = 1, .before = "old"},
                              {.id = "w2", .step = 2, .error = "main.py:1: x"}};
  return deployment;
}

TEST(Deployment, a_node_may_download_only_what_is_deployed_to_it) {
  Deployment deployment = web_check();
  deployment.history = {{"old"}};
  deployment.canaries = {{"w2", "newer"}};
  EXPECT_TRUE(is_deployed_to(deployment, row("w1"), "new"));
  EXPECT_TRUE(is_deployed_to(deployment, row("w2"), "newer"));
  EXPECT_FALSE(is_deployed_to(deployment, row("w1"), "newer"));
  EXPECT_FALSE(is_deployed_to(deployment, row("w1"), "old"));
  EXPECT_FALSE(is_deployed_to(deployment, row("c1", "coordinator"), "new"));
}

TEST(Deployment, a_machine_can_claim_a_copy_unless_names_or_labels_decide) {
  const std::vector<std::pair<NodeSelector, bool>> cases{{{}, false},
                                                         {{.nodes = {"*", "!db"}}, false},
                                                         {{.nodes = {"w1"}, .tags = {"a=b"}}, false},
                                                         {{.nodes = {"w*"}, .labels = {"a=b"}}, false},
                                                         {{.nodes = {"w1", "w*"}}, true},
                                                         {{.nodes = {"*", "w1"}, .tags = {"a=b"}}, true},
                                                         {{.roles = {"worker"}}, true},
                                                         {{.tags = {"a=b"}, .labels = {"!c=d"}}, true}};
  for (const auto& [select, is_open] : cases) {
    Deployment deployment{.service = "watcher", .package = "new", .select = select};
    EXPECT_EQ(deployment.can_be_claimed(), is_open);
    deployment.select = {.nodes = {"w1"}};
    deployment.copies = Copies{.count = 1, .among = select};
    EXPECT_EQ(deployment.can_be_claimed(), is_open);
    deployment.copies.reset();
    deployment.before = {"old", select, {}};
    EXPECT_EQ(deployment.can_be_claimed(), is_open);
  }
}

TEST(Deployment, during_a_rollout_a_node_may_download_the_version_that_it_would_return_to) {
  Deployment deployment = web_check();
  deployment.rollout.status = RolloutStatus::running;
  deployment.rollout.step = 1;
  deployment.before = {"old", {.nodes = {"w1"}}, {}};
  deployment.rollout.nodes.back().before = "of another service";
  EXPECT_TRUE(is_deployed_to(deployment, row("w1"), "old"));
  EXPECT_TRUE(is_deployed_to(deployment, row("w2"), "new")) << "this table may be one step behind";
  EXPECT_FALSE(is_deployed_to(deployment, row("w2"), "old"));
  EXPECT_FALSE(is_deployed_to(deployment, row("w2"), "of another service")) << "the node has reported that";
  EXPECT_FALSE(is_deployed_to(deployment, row("c1", "coordinator"), "new"));
}

TEST(Deployment, is_the_same_after_it_was_written_and_read) {
  DeploymentTable table{.version = 7, .deployments = {{web_check()}}};
  Deployment& deployment = table.deployments.front();
  deployment.history = {{"old", {.nodes = {"w1"}}}, {"older"}};
  deployment.canaries = {{"w2", "newer"}};
  deployment.before = {"old", {.nodes = {"w*"}, .tags = {"zone=a"}}, {{"older"}}};
  deployment.rollout.nodes.front().outcome = RolloutNode::Outcome::skipped;
  const Result<DeploymentTable> read = parse_table<DeploymentTable>(serialise_table(table));
  ASSERT_TRUE(read) << read.error().message();
  EXPECT_EQ(read->version, 7U);
  EXPECT_EQ(serialise_table(*read), serialise_table(table));
  EXPECT_EQ(read->deployments.front().before->select.tags, std::vector<std::string>{"zone=a"});
}

TEST(Deployment, a_table_of_protocol_level_1_has_a_history_with_todays_selection) {
  const Result<DeploymentTable> read = parse_table<DeploymentTable>(
      R"({"version":1,"deployments":[{"service":"web","package":"new","select":{"role":["worker"]},)"
      R"("previous":["old"],"rollout":{"status":"done","nodes":[]}}]})");
  ASSERT_TRUE(read) << read.error().message();
  EXPECT_EQ(read->deployments.at(0).history.at(0).package, "old");
  EXPECT_EQ(read->deployments.at(0).history.at(0).select.roles, std::vector<std::string>{"worker"});
  EXPECT_NE(serialise_table(*read).find(R"("previous":["old"])"), std::string::npos);
}

TEST(Deployment, a_stored_empty_list_of_nodes_still_means_all) {
  const Result<DeploymentTable> read = parse_table<DeploymentTable>(
      R"({"version":1,"deployments":[{"service":"web","package":"new","select":{"nodes":[]},)"
      R"("rollout":{"status":"done","nodes":[]}}]})");
  ASSERT_TRUE(read) << read.error().message();
  EXPECT_EQ(wanted_on(read->deployments.at(0), {.id = "a"}).package, "new");
}

TEST(Deployment, a_damaged_table_is_an_error) {
  for (const char* text : {"", "[]", "{}", R"({"version":1,"deployments":{}})"})
    EXPECT_FALSE(parse_table<DeploymentTable>(text)) << text;
}

TEST(Deployment, a_row_with_every_member_is_written_back_byte_for_byte) {
  const std::string credential = R"({"subject":"bob","id":"j","issued":5,"epoch":2,"rules":["r"]})";
  const std::string origin = R"("copies":{"count":1,"among":{"role":["worker"]},"replace_after_ms":30000,)"
                             R"("replace_unhealthy_ms":0,"new":1,"exclusive":true,"credential":)" +
                             credential + R"(},"by_labels":{"labels":["env=prod"]})";
  const std::string placement =
      R"("package":"b","select":{"nodes":["w1"]},"previous":["a"],"history":[{"package":"a","select":{},)" +
      origin + R"(,"new":2}],"new":3,"canaries":{"w1":"c"},"replace":true,)" + origin;
  const std::string text =
      R"({"version":3,"deployments":[{)" + placement +
      R"(,"epochs":{"w1":7},"moves":{"w1":"stuck"},"service":"web","replace_on":["w1"],"by":"bob",)"
      R"("at":"today","rollout":{"status":"running","package":"b","step":1,"steps":2,"max_failures":0,)"
      R"("healthy_for_ms":100,"rollback":true,"rolling_back":false,"error":"","nodes":[{"id":"w1",)"
      R"("step":1,"outcome":"failed","before":"a","error":"x","new":4}],"canary":false,"removes":[],)"
      R"("new":5},"credential":)" +
      credential + R"(,"before":{)" + placement + R"(}}],"last_epoch":7,"has_options":true,"new":6})";
  const DeploymentTable table = parse_table<DeploymentTable>(text).value();
  EXPECT_EQ(table.deployments.size(), 1U);
  EXPECT_EQ(serialise_table(table), text);
}

TEST(Deployment, a_stored_selector_may_name_more_nodes_than_a_request) {
  Deployment deployment = web_check();
  deployment.select.nodes.assign(NodeSelector::max_terms + 1, "w1");
  EXPECT_EQ(from_stored<Deployment>(to_stored(deployment)).value().select.nodes, deployment.select.nodes);
}

TEST(Deployment, an_unreadable_row_is_kept_with_its_packages_and_leaves_the_others_usable) {
  const std::string hash(64, 'a');
  for (const auto& [member, value] :
       Object{{"min_level", 999}, {"select", Value{{"zones", 1}}}, {"rollout", 3}}) {
    const Value later = to_stored(web_check())
                            .set("service", "later")
                            .set("canaries", Value{{"w1", hash}})
                            .set(member, value);
    const Value rows = Value::array({later, to_stored(web_check())});
    const DeploymentTable table =
        from_stored<DeploymentTable>({{"version", 1}, {"deployments", rows}}).value();
    EXPECT_EQ(table.find("later"), nullptr) << member;
    EXPECT_FALSE(table.check_readable("later"));
    EXPECT_TRUE(table.check_readable("web_check"));
    EXPECT_EQ(table.services(), (std::vector<std::string>{"web_check", "later"}));
    EXPECT_EQ(table.skipped_packages(), std::vector{hash});
    EXPECT_EQ(to_stored(table)["deployments"].to_json(), rows.to_json());
  }
}

TEST(Deployment, a_full_table_forgets_the_service_that_was_removed_longest_ago) {
  DeploymentTable table;
  for (std::size_t i = 0; i < DeploymentTable::max_deployments; ++i)
    table.deployments.push_back({.service = "s" + std::to_string(i), .package = "one", .at = "2026-01-01"});
  for (Deployment& each : table.deployments) each.rollout.status = RolloutStatus::done;
  EXPECT_EQ(table.add(web_check()).error().code(), Errc::conflict);
  table.find("s3")->package.clear();
  table.find("s5")->package.clear();
  table.find("s5")->at = "2025-01-01";
  for (const char* older : {"s6", "s7"}) {
    table.find(older)->package.clear();
    table.find(older)->at = "2024-01-01";
  }
  table.find("s6")->data_nodes = table.find("s7")->moved_from = {"db-1"};
  ASSERT_TRUE(table.add(web_check()));
  EXPECT_EQ(table.deployments.size(), DeploymentTable::max_deployments);
  EXPECT_EQ(table.find("s5"), nullptr);
  EXPECT_NE(table.find("s3"), nullptr);
  EXPECT_NE(table.find("web_check"), nullptr);
}

TEST(Deployment, is_wanted_on_the_selected_nodes_also_on_those_that_join_later) {
  const Deployment deployment = web_check();
  EXPECT_EQ(wanted_on(deployment, row("w1")), (Wanted{Kind::package, "new"}));
  EXPECT_EQ(wanted_on(deployment, row("w9")), (Wanted{Kind::package, "new"}));
  EXPECT_EQ(wanted_on(deployment, row("c1", "coordinator")).kind, Kind::nothing);
}

TEST(Deployment, a_running_rollout_changes_only_the_nodes_of_its_steps) {
  Deployment deployment = web_check();
  deployment.rollout.status = RolloutStatus::running;
  deployment.rollout.step = 1;
  EXPECT_EQ(wanted_on(deployment, row("w1")), (Wanted{Kind::package, "new"}));
  EXPECT_EQ(wanted_on(deployment, row("w2")).kind, Kind::as_it_is);
  EXPECT_EQ(wanted_on(deployment, row("w9")).kind, Kind::as_it_is);
  deployment.rollout.status = RolloutStatus::failed;  // without a rollback it stays so
  EXPECT_EQ(wanted_on(deployment, row("w2")).kind, Kind::as_it_is);
}

TEST(Deployment, a_node_does_not_remove_what_another_one_with_its_services_folder_is_to_run) {
  const NodeRows neighbours{row("w1")};
  EXPECT_EQ(wanted_on(web_check(), row("c1", "coordinator"), neighbours).kind, Kind::as_it_is);
}

TEST(Deployment, after_a_rollback_nodes_that_had_none_return_to_what_they_had) {
  Deployment deployment = web_check();
  deployment.package.clear();
  deployment.rollout.status = RolloutStatus::rolled_back;
  deployment.rollout.step = 1;
  EXPECT_EQ(wanted_on(deployment, row("w1")), (Wanted{Kind::own_before, "new"}));
  deployment.rollout.step = 0;  // its release command has failed
  EXPECT_EQ(wanted_on(deployment, row("w1")).kind, Kind::as_it_is);
}

}  // namespace
}  // namespace p2p
