#include "cli/commands/deploy/deployment_lines.hpp"

#include <gtest/gtest.h>

#include "cli/commands/deploy/deployment_marks.hpp"
#include "deploy/rollouts/rollout.hpp"

namespace p2p {
namespace {

const std::string old_package = "2b90d14aaa", new_package = "7f3a91cbbb";

Value deployed_node(const char* id, int step, const char* state, const std::string& running,
                    Value error = {}) {
  return Value{
      {"node_id", id},         {"step", step},          {"state", state},           {"running", running},
      {"wanted", new_package}, {"before", old_package}, {"error", std::move(error)}};
}

Value deployment(const char* status, int step, Value nodes) {
  return Value{{"service", "web_check"},
               {"package", new_package},
               {"rollout", Value{{"status", status},
                                 {"package", new_package},
                                 {"step", step},
                                 {"steps", 2},
                                 {"error", nullptr},
                                 {"max_failures", 0},
                                 {"healthy_for_ms", 10'000},
                                 {"total_count", 2},
                                 {"failed_count", 0}}},
               {"nodes", std::move(nodes)}};
}

TEST(DeploymentLines, say_once_why_a_step_waits) {
  DeploymentLines lines;
  const Value waiting = deployment(
      "running", 1, Value::array({deployed_node("a", 1, "starting", new_package, "stock runs on b")}));
  (void)lines.plan(waiting);
  EXPECT_EQ(lines.update(waiting), "a is not ready: stock runs on b\n");
  EXPECT_EQ(lines.update(waiting), "");
}

TEST(DeploymentLines, tell_each_step_once) {
  DeploymentLines lines;
  const Value first = deployment("running", 1,
                                 Value::array({deployed_node("a", 1, "fetching", old_package),
                                               deployed_node("b", 2, "waiting", old_package)}));
  EXPECT_EQ(lines.update(first),
            "web_check 7f3a91c → 2 nodes in 2 steps; before: 2b90d14 on 2\nbatch 1  a\nbatch 2  b\n");
  EXPECT_EQ(lines.update(first), "");
  EXPECT_EQ(DeploymentLines::progress(first), "step 1 of 2  0 of 1 running");
  EXPECT_EQ(lines.update(deployment("running", 2,
                                    Value::array({deployed_node("a", 1, "running", new_package),
                                                  deployed_node("b", 2, "waiting", old_package)}))),
            "step 1  1 of 1 running, healthy for 10s\n");
  const Value last = deployment("done", 2,
                                Value::array({deployed_node("a", 1, "running", new_package),
                                              deployed_node("b", 2, "running", new_package)}));
  EXPECT_EQ(lines.update(last),
            "step 2  1 of 1 running, healthy for 10s\nweb_check 7f3a91c runs on 2 nodes\n");
  EXPECT_EQ(rollout_exit_code(last), 0);
}

TEST(DeploymentLines, name_the_copies_that_have_changed_since_their_batch) {
  const auto copy = [](const char* id, const char* state) {
    return deployed_node(id, 1, state, new_package);
  };
  const Value last = deployment(
      "done", 2,
      Value::array({copy("a", "running").set("ready", true), copy("b", "running").set("edits", "app.py"),
                    copy("c", "running")
                        .set("ready", false)
                        .set("unresponsive", true)
                        .set("unready_reason", "the node does not respond"),
                    copy("d", "starting").set("ready", false).set("unready_reason", "it is disabled")}));
  EXPECT_TRUE(DeploymentLines().update(last).ends_with("web_check 7f3a91c runs on 1 node\n"));
  EXPECT_EQ(copy_warnings(last), "warning: web_check on b: files differ from the deployed version: app.py\n");
  EXPECT_TRUE(deployment_notes(last).contains("on c: not ready: the node does not respond"));
  EXPECT_EQ(rollout_exit_code(last), 7);
}

TEST(DeploymentLines, do_not_say_that_an_edited_copy_runs_the_previous_version_again) {
  const Value last =
      deployment("rolled_back", 1,
                 Value::array({deployed_node("a", 1, "rolled_back", new_package).set("edits", ".env")}));
  EXPECT_TRUE(DeploymentLines().update(last).ends_with("the previous state is restored\n"));
  EXPECT_EQ(copy_warnings(last), "warning: web_check on a: files differ from the deployed version: .env\n");
}

TEST(DeploymentLines, tell_why_it_stopped_and_what_runs_then) {
  DeploymentLines lines;
  (void)lines.update(deployment("running", 1,
                                Value::array({deployed_node("a", 1, "running", new_package),
                                              deployed_node("b", 2, "waiting", old_package)})));
  Value stopped = deployment("running", 2,
                             Value::array({deployed_node("a", 1, "running", new_package),
                                           deployed_node("b", 2, "failed", new_package,
                                                         "main.py:12: SyntaxError: invalid syntax")}));
  Value rollout = stopped["rollout"];
  rollout.set("error", "1 of 2 failed").set("failed_count", 1).set("rolling_back", true);
  stopped.set("rollout", rollout).set("package", old_package);
  EXPECT_EQ(lines.update(stopped),
            "step 1  1 of 1 running, healthy for 10s\n"
            "step 2  b failed: main.py:12: SyntaxError: invalid syntax\n"
            "rollout stopped: 1 of 2 nodes failed (--max-failures 0)\n");
  rollout.set("status", "rolled_back").set("rolling_back", false);
  stopped.set("rollout", rollout)
      .set("nodes", Value::array({deployed_node("a", 1, "rolled_back", old_package),
                                  deployed_node("b", 2, "rolled_back", old_package)}));
  EXPECT_EQ(lines.update(stopped), "rolled back on 2 nodes: they run 2b90d14 again\n");
  EXPECT_EQ(rollout_exit_code(stopped), 7);
  EXPECT_TRUE(deployment_notes(stopped).starts_with("web_check: the rollout of 7f3a91c was undone: 1 of 2"));
}

TEST(DeploymentLines, a_rollback_that_has_kept_working_copies_names_them_and_is_no_success) {
  Value ended = deployment("rolled_back", 2, Value::array({deployed_node("a", 1, "running", new_package)}));
  ended.set("rollout", Value(ended["rollout"]).set("kept_nodes", Value::array({"a"})));
  EXPECT_TRUE(is_incomplete(ended));
  EXPECT_TRUE(DeploymentLines().update(ended).contains("the working copies on a stay"));
}

TEST(DeploymentLines, say_what_is_deployed_when_no_node_has_returned) {
  Value ended =
      deployment("rolled_back", 1,
                 Value::array({deployed_node("a", 1, "failed", new_package).set("before", new_package)}));
  EXPECT_TRUE(DeploymentLines().update(ended).ends_with(
      "no version to roll back: web_check 7f3a91c was already deployed\n"
      "it has failed on 1 node: a; to see its state there: p2p_admin deploy ls\n"));
  ended.set("package", old_package)
      .set("nodes", Value::array({deployed_node("a", 1, "failed", new_package)}));
  EXPECT_TRUE(
      DeploymentLines().update(ended).contains("the deployment is rolled back to 2b90d14, but no node has "
                                               "returned to that version\nnot rolled back on 1"));
}

TEST(DeploymentLines, tell_why_a_node_was_left_out) {
  const Value last = deployment("done", 2,
                                Value::array({deployed_node("a", 1, "waiting", old_package, older_program),
                                              deployed_node("b", 2, "waiting", old_package, not_reachable)}));
  DeploymentLines lines;
  const std::string text = lines.update(last);
  EXPECT_NE(text.find("step 1  0 of 1 running; left out: a\n"), text.npos) << text;
  EXPECT_EQ(rollout_exit_code(last), 7);
  EXPECT_EQ(rollout_exit_code(Value(last).set("unmet", Value::array())), 0) << "the node decides";
  EXPECT_TRUE(text.ends_with(
      "web_check 7f3a91c runs on 0 nodes\n"
      "pending: b (off; it is updated when it reconnects)\n"
      "left out: a: the node runs an older p2p_admin that does not support deployments; upgrade it\n"))
      << text;
}

TEST(DeploymentLines, the_member_pending_counts_before_the_text_of_the_error) {
  EXPECT_TRUE(is_pending(Value{{"pending", true}, {"error", "in other words"}}));
  EXPECT_FALSE(is_pending(Value{{"pending", false}, {"error", not_reachable}}));
}

TEST(DeploymentLines, the_list_says_why_a_running_copy_is_not_ready) {
  const Value page = deployment("done", 1,
                                Value::array({deployed_node("a", 1, "running", new_package),
                                              deployed_node("b", 1, "running", new_package)
                                                  .set("ready", false)
                                                  .set("unready_reason", "it is unhealthy")}));
  EXPECT_EQ(deployment_list_row(page)["runs_on"], Value("2 of 2 nodes, 1 not ready"));
  EXPECT_EQ(deployment_notes(page), "web_check on b: not ready: it is unhealthy\n");
}

TEST(DeploymentLines, the_list_counts_only_nodes_on_which_the_service_runs) {
  Value page = deployment("running", 1,
                          Value::array({deployed_node("a", 1, "running", new_package),
                                        deployed_node("b", 1, "starting", new_package),
                                        deployed_node("c", 2, "waiting", "").set("running", nullptr)}));
  EXPECT_EQ(deployment_list_row(page)["runs_on"], Value("1 of 3 nodes"));
  page.set("package", nullptr);  // a first rollout that is being rolled back
  EXPECT_EQ(deployment_list_row(page)["runs_on"], Value("0 of 3 nodes"));
}

}  // namespace
}  // namespace p2p
