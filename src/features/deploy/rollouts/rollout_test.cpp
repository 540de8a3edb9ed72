#include "deploy/rollouts/rollout.hpp"

#include <map>

#include <gtest/gtest.h>

#include "deploy/rollouts/rollout_events.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
using Presence = NodeProgress::Presence;
using Outcome = RolloutNode::Outcome;

/// Nodes as a rollout sees them, and its clock.
struct Fleet {
  explicit Fleet(std::vector<std::string> names, const Batch& batch = {1, false}) {
    std::vector<NodeToPlan> plan;
    for (const std::string& name : names) {
      plan.push_back({.id = name, .folder = {}, .before = "old"});
      nodes[name] = {
          Presence::alive, true, {.service = "web", .package = "old", .state = ServiceState::running}};
    }
    Deployment before{.service = "web", .package = "old"};
    before.rollout.status = RolloutStatus::done;
    Deployment next{.service = "web", .package = "new", .at = "today"};
    next.rollout.nodes = plan_steps(plan, batch);
    deployment = begin_rollout(&before, std::move(next));
  }
  void runs(const std::string& node, const std::string& package, std::chrono::milliseconds healthy = 0ms) {
    nodes[node].report = {.service = "web",
                          .package = package,
                          .wanted = package,
                          .state = ServiceState::running,
                          .healthy_for = healthy};
  }
  void passes(const std::string& node) {
    runs(node, "new", 10s);
    EXPECT_TRUE(advance());
  }
  /// Empty if the node is to keep what it has.
  [[nodiscard]] std::string wanted(const std::string& node) const {
    return wanted_on(deployment, {.id = node}).package;
  }
  void fails(const std::string& node, const char* why, const char* package = "new") {
    nodes[node].report = {
        .service = "web", .package = package, .wanted = package, .state = ServiceState::failed, .error = why};
  }
  bool advance(std::chrono::seconds after = 1s) {
    now += after;
    return watch.advance(deployment, [this](const std::string& node) { return nodes[node]; }, now);
  }
  Rollout& rollout() { return deployment.rollout; }

  std::map<std::string, NodeProgress> nodes;
  Deployment deployment;
  RolloutWatch watch;
  Instant now{1h};
};

TEST(Rollout, the_wait_for_long_calls_counts_neither_against_a_start_nor_against_a_rollback) {
  Fleet fleet({"a"});
  ServiceReport& report = fleet.nodes["a"].report;
  for (const char* package : {"new", "old"}) {
    fleet.runs("a", package);
    report.state = ServiceState::starting;
    report.waits_for_calls = true;
    for (int i = 0; i < 3; ++i) EXPECT_FALSE(fleet.advance(1h));
    report.waits_for_calls = false;
    EXPECT_FALSE(fleet.advance(1min));
    EXPECT_TRUE(fleet.advance(1h));
  }
  EXPECT_EQ(fleet.rollout().status, RolloutStatus::rolled_back);
}

TEST(Rollout, waits_for_a_copy_that_is_on_hold) {
  Fleet fleet({"a"});
  ServiceReport& report = fleet.nodes["a"].report;
  report.wanted = "new";
  report.state = ServiceState::waiting;
  report.stated_readiness = Readiness::on_hold;
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(fleet.advance(1h));
  report.stated_readiness = Readiness::starting;
  EXPECT_FALSE(fleet.advance(1min));
  EXPECT_TRUE(fleet.advance(1h));
}

TEST(Rollout, waits_for_a_download_as_long_as_it_advances) {
  Fleet fleet({"a"});
  ServiceReport& report = fleet.nodes["a"].report;
  report.wanted = "new";
  report.state = ServiceState::fetching;
  for (int i = 0; i < 10; ++i) {
    ++report.fetch_progress;
    EXPECT_FALSE(fleet.advance(10min));
  }
  EXPECT_TRUE(fleet.advance(16min));
  EXPECT_EQ(fleet.rollout().count(Outcome::failed), 1U);
}

TEST(Rollout, a_failed_move_is_rolled_back_when_the_added_node_has_removed_the_service) {
  Fleet fleet({"added", "holder"}, {2, false});
  fleet.deployment.before = Deployment::Before{.package = "new", .select = {}, .history = {}};
  fleet.rollout().nodes[0].before.clear();
  fleet.runs("holder", "new");
  fleet.fails("added", "port 6379 is in use");
  EXPECT_TRUE(fleet.advance());
  fleet.nodes["added"].is_selected = false;
  EXPECT_FALSE(fleet.advance());
  fleet.nodes["added"].report = {};
  EXPECT_TRUE(fleet.advance());
  EXPECT_EQ(fleet.rollout().status, RolloutStatus::rolled_back);
}

TEST(Rollout, roaming_nodes_come_last_and_never_share_the_first_step_with_others) {
  const auto steps = [](const std::vector<NodeToPlan>& nodes) {
    std::string text;
    for (const RolloutNode& node : plan_steps(nodes, {100, true}))
      text += node.id + std::to_string(node.step);
    return text;
  };
  const NodeToPlan first{.id = "a", .is_roaming = true}, second{.id = "b", .is_roaming = true};
  EXPECT_EQ(steps({first, second, {.id = "c"}, {.id = "d"}}), "c1d1a2b2");
  EXPECT_EQ(steps({first, second}), "a1b1");
}

TEST(Rollout, a_roaming_node_that_vanishes_or_falls_silent_is_skipped_and_fails_nothing) {
  Fleet fleet({"a", "b", "c"}, {3, false});
  for (const char* name : {"a", "b", "c"}) fleet.runs(name, "new", 0s);
  EXPECT_FALSE(fleet.advance());
  fleet.runs("a", "new", 10s);
  fleet.nodes["b"] = {.presence = Presence::gone, .is_roaming = true};
  fleet.nodes["c"] = {.presence = Presence::alive, .is_roaming = true};
  EXPECT_FALSE(fleet.advance(45s));
  EXPECT_TRUE(fleet.advance(30s));
  EXPECT_EQ(fleet.rollout().status, RolloutStatus::done);
  EXPECT_EQ(fleet.rollout().count(Outcome::skipped), 2U);
}

TEST(Rollout, goes_on_when_all_nodes_of_a_step_have_been_healthy_long_enough) {
  Fleet fleet({"a", "b", "c"}, {2, false});
  EXPECT_EQ(fleet.rollout().steps, 2U);
  fleet.runs("a", "new", 10s);
  fleet.runs("b", "new", 9s);
  EXPECT_FALSE(fleet.advance());
  fleet.runs("b", "new", 10s);
  EXPECT_TRUE(fleet.advance());
  EXPECT_EQ(fleet.rollout().step, 2U);
  fleet.runs("c", "new", 10s);
  EXPECT_TRUE(fleet.advance());
  EXPECT_EQ(fleet.rollout().status, RolloutStatus::done);
  EXPECT_EQ(fleet.deployment.previous(), std::vector<std::string>{"old"});
}

TEST(Rollout, returns_to_the_version_before_after_a_failure) {
  Fleet fleet({"a", "b", "c"});
  fleet.runs("a", "new", 10s);
  EXPECT_TRUE(fleet.advance());
  fleet.fails("b", "main.py:12: SyntaxError: invalid syntax");
  EXPECT_TRUE(fleet.advance());
  EXPECT_TRUE(fleet.rollout().is_rolling_back);
  EXPECT_EQ(fleet.deployment.package, "old");
  EXPECT_NE(fleet.rollout().error.find("b: main.py:12"), std::string::npos) << fleet.rollout().error;
  fleet.runs("b", "old");
  EXPECT_FALSE(fleet.advance()) << "b has not passed a health check";
  EXPECT_EQ(fleet.wanted("a"), "");
  fleet.runs("b", "old", 1ms);
  EXPECT_TRUE(fleet.advance());
  EXPECT_EQ(fleet.wanted("a"), "old");
  EXPECT_FALSE(fleet.advance()) << "a still has the new version";
  fleet.runs("a", "old", 1ms);
  EXPECT_TRUE(fleet.advance());
  EXPECT_EQ(fleet.rollout().status, RolloutStatus::rolled_back);
}

TEST(Rollout, a_previous_version_that_breaks_a_working_copy_is_not_restored_on_the_others) {
  Fleet fleet({"a", "b", "c"});
  fleet.passes("a");
  fleet.passes("b");
  fleet.fails("c", "broken");
  EXPECT_TRUE(fleet.advance());
  fleet.fails("c", "broken", "old");
  EXPECT_TRUE(fleet.advance());
  EXPECT_EQ(fleet.wanted("b"), "old") << "c may be broken itself";
  fleet.fails("b", "unknown schema", "old");
  EXPECT_TRUE(fleet.advance());
  EXPECT_EQ(fleet.rollout().status, RolloutStatus::rolled_back);
  EXPECT_EQ(fleet.wanted("a"), "new");
  EXPECT_EQ(fleet.rollout().kept_nodes, std::vector<std::string>{"a"});
}

TEST(Rollout, a_node_that_is_stopping_does_not_keep_the_others_from_returning) {
  Fleet fleet({"a", "b", "c"});
  fleet.passes("a");
  fleet.passes("b");
  fleet.fails("c", "broken");
  EXPECT_TRUE(fleet.advance());
  fleet.runs("c", "old", 1ms);
  EXPECT_TRUE(fleet.advance());
  fleet.runs("b", "old");
  fleet.nodes["b"].report.state = ServiceState::starting;
  fleet.nodes["b"].report.is_node_stopping = true;
  EXPECT_TRUE(fleet.advance(1h));
  EXPECT_EQ(fleet.wanted("a"), "old");
  EXPECT_TRUE(fleet.rollout().kept_nodes.empty());
}

TEST(Rollout, a_node_that_stops_in_an_orderly_way_is_skipped_but_one_that_crashes_has_failed) {
  Fleet fleet({"stopping", "left", "crashed"}, {3, false});
  for (const char* name : {"stopping", "left", "crashed"}) fleet.runs(name, "new");
  EXPECT_FALSE(fleet.advance());
  fleet.nodes["stopping"].report.is_node_stopping = true;
  fleet.nodes["left"] = {.presence = Presence::gone, .has_left = true};
  EXPECT_FALSE(fleet.advance());
  EXPECT_EQ(fleet.rollout().count(Outcome::skipped), 2U);
  fleet.nodes["stopping"] = fleet.nodes["crashed"] = {.presence = Presence::gone};
  EXPECT_TRUE(fleet.advance());
  EXPECT_EQ(fleet.rollout().count(Outcome::failed), 1U);
  EXPECT_EQ(fleet.rollout().find("crashed")->outcome, Outcome::failed);
}

TEST(Rollout, the_last_copy_of_a_service_that_stops_first_stays_while_the_previous_version_works_nowhere) {
  for (const bool stops_first : {true, false}) {
    Fleet fleet({"a", "b"});
    if (stops_first) fleet.deployment.stop_first_packages = {"old"};
    fleet.passes("a");
    fleet.fails("b", "broken");
    EXPECT_TRUE(fleet.advance());
    fleet.fails("b", "unknown schema", "old");
    EXPECT_TRUE(fleet.advance());
    EXPECT_EQ(fleet.wanted("a"), stops_first ? "new" : "old");
  }
}

TEST(Rollout, nodes_with_the_version_of_an_earlier_stopped_rollout_also_return_step_by_step) {
  Fleet fleet({"a", "b", "c"});
  for (RolloutNode& node : fleet.rollout().nodes) {
    node.before = "abandoned";
    fleet.runs(node.id, "abandoned", 1s);
  }
  fleet.fails("a", "broken");
  std::string steps;
  for (int turn = 0; turn < 3; ++turn) {
    EXPECT_TRUE(fleet.advance());
    EXPECT_FALSE(fleet.advance());
    for (const char* node : {"a", "b", "c"})
      if (fleet.wanted(node) == "old") {
        fleet.runs(node, "old", 1s);
        steps += node;
      }
    steps += ' ';
  }
  EXPECT_EQ(steps, "a ab abc ");
}

TEST(Rollout, stays_where_it_is_without_a_rollback_and_the_next_one_knows_what_was_before) {
  Fleet fleet({"a", "b"});
  fleet.rollout().may_roll_back = false;
  fleet.fails("a", "broken");
  EXPECT_TRUE(fleet.advance());
  EXPECT_EQ(fleet.rollout().status, RolloutStatus::failed);
  EXPECT_EQ(fleet.deployment.package, "new");
  const Deployment next = begin_rollout(&fleet.deployment, {.service = "web", .package = "newer"});
  ASSERT_TRUE(next.before);
  EXPECT_EQ(next.before->package, "old");
}

TEST(Rollout, tolerates_as_many_failures_as_allowed) {
  Fleet fleet({"a", "b"});
  fleet.rollout().max_failures = 1;
  fleet.fails("a", "broken");
  EXPECT_TRUE(fleet.advance());
  fleet.runs("b", "new", 10s);
  EXPECT_TRUE(fleet.advance());
  EXPECT_EQ(fleet.rollout().status, RolloutStatus::done);
  EXPECT_EQ(fleet.rollout().count(Outcome::failed), 1U);
}

TEST(Rollout, a_failure_of_the_version_before_does_not_count) {
  Fleet fleet({"a"});
  fleet.nodes["a"].report = {
      .service = "web", .package = "old", .wanted = "old", .state = ServiceState::failed, .error = "x"};
  EXPECT_FALSE(fleet.advance());
  fleet.runs("a", "new", 10s);
  EXPECT_TRUE(fleet.advance());
  EXPECT_EQ(fleet.rollout().status, RolloutStatus::done);
}

TEST(Rollout, is_not_blocked_by_a_dead_node) {
  Fleet fleet({"a", "b"});
  fleet.nodes["a"] = {.presence = Presence::gone};
  EXPECT_TRUE(fleet.advance());
  EXPECT_EQ(fleet.rollout().step, 2U);
  EXPECT_EQ(fleet.rollout().nodes.front().outcome, Outcome::skipped);
}

TEST(Rollout, a_node_that_ends_with_the_new_version_has_failed) {
  Fleet fleet({"a", "b"});
  fleet.runs("a", "new", 1s);
  EXPECT_FALSE(fleet.advance());
  fleet.nodes["a"] = {.presence = Presence::gone};
  EXPECT_TRUE(fleet.advance());
  EXPECT_TRUE(fleet.rollout().is_rolling_back);
}

TEST(Rollout, a_node_that_does_not_respond_any_more_has_failed) {
  Fleet fleet({"a"});
  fleet.nodes["a"] = {.presence = Presence::alive};
  EXPECT_FALSE(fleet.advance());
  EXPECT_FALSE(fleet.advance(30s));
  EXPECT_TRUE(fleet.advance());
  EXPECT_TRUE(fleet.rollout().is_rolling_back);
}

TEST(Rollout, a_node_that_cannot_store_the_table_fails_with_its_reason) {
  Fleet fleet({"a"});
  fleet.nodes["a"].problem = "disk full";
  EXPECT_TRUE(fleet.advance());
  EXPECT_EQ(fleet.rollout().nodes.front().error, "disk full");
}

TEST(Rollout, a_node_that_never_learns_of_it_fails_within_a_minute) {
  Fleet fleet({"a"});
  EXPECT_FALSE(fleet.advance());
  EXPECT_TRUE(fleet.advance(59s));
  EXPECT_TRUE(fleet.rollout().is_rolling_back);
}

TEST(Rollout, a_failure_of_an_earlier_try_with_this_version_does_not_count) {
  Fleet fleet({"a"});
  fleet.fails("a", "disk full");
  fleet.nodes["a"].report.attempt = "yesterday";
  EXPECT_FALSE(fleet.advance());
  fleet.nodes["a"].report.attempt = "today";
  EXPECT_TRUE(fleet.advance());
}

TEST(Rollout, another_node_goes_on_with_it) {
  Fleet fleet({"a", "b"});
  fleet.runs("a", "new", 10s);
  EXPECT_TRUE(fleet.advance());
  fleet.watch = RolloutWatch();
  fleet.nodes["b"] = {};  // after a restart the others are not known yet
  EXPECT_FALSE(fleet.advance());
  fleet.nodes["b"] = {Presence::alive, true, {}};
  fleet.runs("b", "new", 10s);
  EXPECT_TRUE(fleet.advance());
  EXPECT_EQ(fleet.rollout().status, RolloutStatus::done);
}

TEST(Rollout, a_crash_in_an_earlier_step_fails_it) {
  Fleet fleet({"a", "b", "c"});
  fleet.passes("a");
  fleet.passes("b");
  fleet.fails("a", "its process was ended by signal 11");
  fleet.runs("c", "new", 10s);
  EXPECT_TRUE(fleet.advance());
  EXPECT_TRUE(fleet.rollout().is_rolling_back);
  EXPECT_NE(fleet.rollout().error.find("a: its process"), std::string::npos) << fleet.rollout().error;
}

TEST(Rollout, a_crash_on_a_node_that_was_skipped_and_has_returned_fails_it) {
  Fleet fleet({"a", "b"});
  fleet.nodes["a"] = {.presence = Presence::gone};
  EXPECT_TRUE(fleet.advance());
  fleet.nodes["a"] = {Presence::alive, true, {}};
  fleet.fails("a", "crashed");
  EXPECT_TRUE(fleet.advance());
  EXPECT_TRUE(fleet.rollout().is_rolling_back);
}

TEST(Rollout, a_new_writer_hears_from_the_earlier_steps_before_it_ends_it) {
  for (const bool responds : {true, false}) {
    Fleet fleet({"a", "b"});
    fleet.passes("a");
    fleet.watch = RolloutWatch();
    fleet.nodes["a"] = {};
    fleet.runs("b", "new", 10s);
    EXPECT_FALSE(fleet.advance());
    if (responds) fleet.nodes["a"] = {Presence::alive, true, {}};
    fleet.fails("a", "crashed");
    EXPECT_TRUE(fleet.advance(31s));
    EXPECT_EQ(fleet.rollout().is_rolling_back, responds);
  }
}

TEST(Rollout, a_restart_a_power_cut_or_a_disabled_copy_in_an_earlier_step_is_no_crash) {
  Fleet fleet({"a", "b"});
  fleet.passes("a");
  NodeProgress& first = fleet.nodes["a"];
  fleet.fails("a", "it is disabled on this node");
  EXPECT_FALSE(fleet.advance());
  fleet.runs("a", "new");
  first.report.state = ServiceState::starting;
  EXPECT_FALSE(fleet.advance());
  first = {.presence = Presence::gone};
  fleet.passes("b");
  EXPECT_EQ(fleet.rollout().status, RolloutStatus::done);
}

TEST(Rollout, a_node_of_an_earlier_step_that_dies_with_the_version_in_its_process_has_failed) {
  for (const bool has_left : {true, false}) {
    Fleet fleet({"a", "b"});
    fleet.passes("a");
    fleet.nodes["a"].report.is_in_process = true;
    EXPECT_FALSE(fleet.advance());
    fleet.nodes["a"] = {.presence = Presence::gone, .has_left = has_left};
    EXPECT_EQ(fleet.advance(), !has_left);
    EXPECT_EQ(fleet.rollout().is_rolling_back, !has_left);
  }
}

TEST(Rollout, it_does_not_end_before_a_restarted_node_has_loaded_the_version_into_its_process) {
  Fleet fleet({"a", "b"});
  fleet.passes("a");
  fleet.nodes["a"].report.is_in_process = true;
  EXPECT_FALSE(fleet.advance());
  fleet.runs("a", "new");
  fleet.nodes["a"].report.state = ServiceState::starting;
  fleet.runs("b", "new", 10s);
  EXPECT_FALSE(fleet.advance());
  fleet.fails("a", "the node went down");
  EXPECT_TRUE(fleet.advance());
  EXPECT_TRUE(fleet.rollout().is_rolling_back);
}

TEST(Rollout, only_the_last_batch_of_a_rollback_is_watched_for_longer_than_one_check) {
  Fleet fleet({"a", "b"});
  fleet.rollout().is_rollback = true;
  fleet.runs("a", "new", 1ms);
  EXPECT_TRUE(fleet.advance());
  fleet.runs("b", "new", 9s);
  EXPECT_FALSE(fleet.advance());
  fleet.passes("b");
  EXPECT_EQ(fleet.rollout().status, RolloutStatus::done);
}

TEST(Rollout, a_rollback_of_unchanged_files_stops_when_a_copy_fails_under_the_account_of_its_node) {
  for (const bool works : {true, false}) {
    Fleet fleet({"a", "b", "c"});
    fleet.deployment.before = Deployment::Before{.package = "new", .select = {}, .history = {}};
    fleet.rollout().renews_account = true;
    for (RolloutNode& node : fleet.rollout().nodes) node.before = "new";
    fleet.passes("a");
    fleet.passes("b");
    for (const char* node : {"a", "b"}) fleet.nodes[node].report.is_changing_account = true;
    fleet.fails("c", "permission denied");
    EXPECT_TRUE(fleet.advance());
    fleet.runs("c", "new", 1s);
    fleet.nodes["c"].report.inherited_versions = {"new"};
    EXPECT_TRUE(fleet.advance());
    EXPECT_FALSE(fleet.advance()) << "b still has its own account";
    fleet.nodes["b"].has_report = false;
    EXPECT_FALSE(fleet.advance()) << "b has not said how its return went";
    fleet.nodes["b"].has_report = true;
    fleet.fails("b", "cannot read its data");
    if (works) fleet.runs("b", "new", 1s);
    fleet.nodes["b"].report.inherited_versions = {"new"};
    EXPECT_TRUE(fleet.advance());
    EXPECT_EQ(fleet.rollout().is_rolling_back, works);
    EXPECT_EQ(fleet.rollout().kept_nodes, works ? std::vector<std::string>() : std::vector<std::string>{"a"});
    EXPECT_TRUE(fleet.deployment.canaries.empty());
  }
}

TEST(Rollout, nodes_with_one_services_folder_are_in_one_step) {
  const std::vector<RolloutNode> nodes =
      plan_steps({{"a", "f1"}, {"b", "f2"}, {"c", "f1"}, {"d", "f3"}}, {1, false});
  EXPECT_EQ(nodes[0].step, 1U);
  EXPECT_EQ(nodes[1].step, 2U);
  EXPECT_EQ(nodes[2].step, 1U);
  EXPECT_EQ(nodes[3].step, 3U);
}

TEST(RolloutEnd, it_is_recorded_for_the_user_who_began_it) {
  Deployment deployment{.service = "web", .package = "a1"};
  deployment.by = "alice";
  deployment.rollout = {.status = RolloutStatus::rolled_back, .package = "b2", .error = "1 of 5 failed"};
  const AuditRecord record = rollout_end_record(deployment);
  EXPECT_EQ(record.actor, "alice");
  EXPECT_EQ(record.object, "web@b2");
  EXPECT_EQ(record.outcome, "rolled_back");
  EXPECT_EQ(record.params, (Value{{"error", "1 of 5 failed"}}));
}

}  // namespace

}  // namespace p2p
