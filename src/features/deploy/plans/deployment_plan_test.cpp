#include "deploy/plans/deployment_plan.hpp"

#include <random>
#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "deploy/plans/deployment_rights.hpp"
#include "deploy/plans/deployment_risks.hpp"
#include "deploy/plans/rollback_plan.hpp"
#include "deploy/plans/update_gap.hpp"
#include "deploy/rollouts/rollout.hpp"
#include "deploy/rollouts/trial_watch.hpp"
#include "deploy/routes/deployment_page.hpp"
#include "model/previous_release.hpp"
#include "model/protocol_level.hpp"

namespace p2p {
namespace {

using testing::ElementsAre;

/// Nodes that do at once what the table wants of them. Versions are single hexadecimal digits.
struct PlannedCluster {
  explicit PlannedCluster(std::string_view names) {
    for (const char name : names) {
      fleet.push_back({.id = std::string(1, name)});
      fleet.back().row = {.id = fleet.back().id, .metadata = {.protocol_level = 2}};
      set_off(fleet.back(), false);
    }
  }
  static void set_off(FleetNode& node, bool is_off) {
    node.is_off = is_off;
    node.row.status = is_off ? "left" : "alive";
  }

  [[nodiscard]] Result<Deployment> plan(char version, std::string_view names,
                                        Value body = Value::object()) const {
    Value ids = Value::array();
    for (const char name : names) ids.push_back(std::string(1, name));
    if (!names.empty()) body.set("select", Value{{"nodes", ids}});
    body.set("service", "web").set("package", std::string(64, version)).set("healthy_for_ms", 0);
    const Result<DeploymentRequest> request = from_request<DeploymentRequest>(body);
    if (!request) return fail(request.error());
    return plan_deployment(current ? &*current : nullptr, *request, fleet, {"ann", "today"});
  }
  [[nodiscard]] Result<Deployment> canary(char version, std::string_view names) const {
    return plan(version, names, Value{{"canary", true}});
  }
  [[nodiscard]] Result<Deployment> rollback(const DeploymentRollback& request = {}) const {
    return plan_rollback(*current, fleet, {"ann", "today"}, request);
  }
  [[nodiscard]] std::string gap(const Result<Deployment>& planned) const {
    return update_gap(current ? &*current : nullptr, planned.value(), fleet).value_or(UpdateGap()).text;
  }
  /// "removal:web"
  [[nodiscard]] std::string risks(const Result<Deployment>& planned) const {
    Acceptance needed;
    for (const Risk& risk : deployment_risks(current ? &*current : nullptr,
                                             {.package = planned.value().rollout.package}, *planned, fleet))
      needed.add(risk.kind, risk.subject);
    return needed.text();
  }
  [[nodiscard]] std::vector<std::string> unmet() const {
    return deployment_page(current.value(), fleet).unmet;
  }
  void switch_all(bool is_off) {
    for (FleetNode& node : fleet) set_off(node, is_off);
  }
  /// The nodes follow the table for this long, and then a rollback runs to its end.
  std::string pass(std::chrono::seconds time) {
    for (const Instant end = now + time; now < end && current->rollout.is_on_trial;
         now += std::chrono::seconds(1)) {
      follow();
      for (FleetNode& node : fleet) node.heard_at = now;
      (void)trial.advance(*current, fleet, now);
    }
    return run(Deployment(*current));
  }

  /// Runs the rollout to its end, from a table that was written and read. Version 'f' does not start.
  std::string run(const Result<Deployment>& planned) {
    if (!planned) return planned.error().message();
    current = from_stored<Deployment>(to_stored(*planned)).value();
    RolloutWatch watch;
    const auto look = [&](const std::string& id) {
      const FleetNode& node = *find_node(fleet, id);
      if (node.is_off) return NodeProgress{NodeProgress::Presence::gone};
      return NodeProgress{.presence = NodeProgress::Presence::alive,
                          .has_report = true,
                          .report = *node.report("web"),
                          .is_selected = current->is_placed_on(node.row)};
    };
    for (int turn = 0; follow(), current->is_rolling() && turn < 100; ++turn)
      (void)watch.advance(*current, look, {});
    return versions();
  }
  void follow() {
    for (FleetNode& node : fleet) {
      if (node.is_off) continue;
      ServiceReport& report = node.reports["web"];
      const Wanted wanted = node.wanted(*current);
      if (wanted.kind == Wanted::Kind::package) report.package = report.wanted = wanted.package;
      if (wanted.kind == Wanted::Kind::nothing ||
          (wanted.kind == Wanted::Kind::own_before && report.package == wanted.package))
        report = {};
      report.healthy_for = std::chrono::seconds(1);
      report.state = ServiceState::absent;
      if (report.package.empty()) continue;
      const bool fails = report.package.starts_with('f') || broken.contains(node.id + report.package.front());
      report.state = fails ? ServiceState::failed : ServiceState::running;
    }
  }
  /// "12-": the version on each node.
  [[nodiscard]] std::string versions() const {
    std::string all;
    for (const FleetNode& node : fleet) all += (node.installed("web") + '-').front();
    return all;
  }

  FleetNodes fleet;
  std::optional<Deployment> current;
  std::set<std::string> broken;  ///< "a1": version 1 does not start on a
  TrialWatch trial;
  Instant now{};
};

TEST(DeploymentPlan, rolls_back_to_a_named_version) {
  const auto to = [](char version) { return DeploymentRollback{.to = std::string(7, version)}; };
  PlannedCluster cluster("abc");
  cluster.run(cluster.plan('1', "a"));
  cluster.run(cluster.plan('2', "ab"));
  cluster.run(cluster.plan('3', "abc"));
  cluster.run(cluster.plan('4', "abc"));
  EXPECT_EQ(cluster.run(cluster.rollback(to('4'))), "web 4444444 is already deployed");
  EXPECT_EQ(cluster.run(cluster.rollback(to('9'))), "web 9999999 is not among the versions that are kept");
  EXPECT_EQ(cluster.run(cluster.canary('5', "a")), "544");
  EXPECT_EQ(cluster.run(cluster.rollback(to('4'))), "444");
  EXPECT_EQ(cluster.run(cluster.canary('5', "c")), "445");
  EXPECT_EQ(cluster.run(cluster.rollback(to('2'))), "22-");
  EXPECT_THAT(rollback_targets(cluster.current.value()), ElementsAre(std::string(64, '1')));
  cluster.run(cluster.plan('f', "ab", Value{{"rollback", false}}));
  EXPECT_EQ(cluster.run(cluster.rollback(to('1'))),
            "web 1111111 cannot be restored before the unfinished rollout is undone");
  EXPECT_EQ(cluster.run(cluster.rollback(to('2'))), "22-");
  EXPECT_EQ(cluster.run(cluster.rollback(to('1'))), "1--");
}

TEST(DeploymentPlan, remembers_machines_that_were_chosen_by_their_own_tags) {
  const Value by_tag{{"tags", Value::array({"kind=shop"})}};
  const Value by_tag_and_status = Value(by_tag).set("status", Value::array({"alive"}));
  for (const Value& body :
       {Value{{"select", by_tag}, {"canary", true}}, Value{{"select", by_tag_and_status}}}) {
    PlannedCluster cluster("ab");
    cluster.fleet[1].row.tags = {{"kind", "shop"}};
    cluster.run(cluster.plan('1', "a"));
    EXPECT_FALSE(cluster.current.value().can_be_claimed());
    cluster.run(cluster.plan('2', "", body));
    EXPECT_TRUE(cluster.current.value().can_be_claimed());
    cluster.run(cluster.plan('3', "a"));
    EXPECT_FALSE(cluster.current.value().can_be_claimed());
    cluster.run(cluster.rollback());
    EXPECT_EQ(cluster.current.value().can_be_claimed(), body["canary"].is_null());
    cluster.run(cluster.plan('4', "ab"));
    EXPECT_FALSE(cluster.current.value().can_be_claimed());
  }
}

TEST(DeploymentPlan, skips_disabled_copies_if_another_one_can_try_the_version) {
  PlannedCluster cluster("ab");
  cluster.run(cluster.plan('1', "ab"));
  const auto skipped = [&cluster] {
    const Deployment planned = cluster.plan('2', "ab").value();
    std::string ids;
    for (const RolloutNode& node : planned.rollout.nodes)
      if (node.outcome == RolloutNode::Outcome::skipped) ids += node.id;
    return ids;
  };
  cluster.fleet[0].reports["web"].stated_readiness = Readiness::disabled;
  EXPECT_EQ(skipped(), "a");
  PlannedCluster::set_off(cluster.fleet[1], true);
  EXPECT_EQ(skipped(), "b");
}

TEST(DeploymentPlan, nodes_that_would_refuse_the_settings_are_named) {
  PlannedCluster cluster("abc");
  cluster.fleet[0].row.metadata.protocol_level = protocol_level;
  cluster.fleet[1].row.metadata.protocol_level = previous_release_level;
  PlannedCluster::set_off(cluster.fleet[2], true);
  const Value threads{{"settings", Value::array({"limits.threads"})}};
  EXPECT_EQ(cluster.run(cluster.plan('1', "", threads)),
            "service.toml: p2p_admin on b, c is too old for 'limits.threads'; nothing was changed");
  EXPECT_TRUE(cluster.plan('1', "", Value{{"settings", Value::array({"config"})}}));
  EXPECT_TRUE(cluster.plan('1', "a", threads));
  cluster.fleet[0].folder = cluster.fleet[1].folder = "shared";
  EXPECT_FALSE(cluster.plan('1', "a", threads));
}

TEST(DeploymentPlan, the_same_nodes_are_kept_even_if_one_of_them_was_removed) {
  PlannedCluster cluster("abc");
  const Value same{{"same_nodes", true}};
  EXPECT_EQ(cluster.plan('1', "", same).error().code(), Errc::not_found);
  cluster.run(cluster.plan('1', "bc"));
  cluster.fleet.pop_back();
  EXPECT_EQ(cluster.run(cluster.plan('2', "", same)), "-2");
  cluster.fleet.pop_back();
  EXPECT_EQ(cluster.plan('3', "", same).error().code(), Errc::node_not_found);
}

TEST(DeploymentPlan, an_update_without_selectors_keeps_its_machines_unless_it_is_whole) {
  PlannedCluster cluster("abc");
  cluster.run(cluster.plan('1', "b"));
  EXPECT_EQ(cluster.run(cluster.plan('2', "")), "-2-");
  EXPECT_EQ(cluster.run(cluster.plan('3', "", Value{{"whole", true}})), "333");
}

TEST(DeploymentRisks, selectors_that_drop_a_machine_are_one_but_copies_and_ended_canaries_are_not) {
  PlannedCluster cluster("abcd");
  for (FleetNode& node : cluster.fleet) node.row.metadata.protocol_level = protocol_level;
  EXPECT_EQ(cluster.risks(cluster.plan('1', "ab")), "");
  cluster.run(cluster.plan('1', "ab"));
  EXPECT_EQ(cluster.risks(cluster.plan('2', "a")), "removal:web");
  EXPECT_EQ(cluster.risks(cluster.plan('2', "c", Value{{"copies", 1}})), "removal:web");
  EXPECT_EQ(cluster.risks(cluster.plan('2', "abc")), "");
  EXPECT_EQ(cluster.risks(cluster.plan('2', "ab", Value{{"copies", 1}})), "");
  EXPECT_EQ(cluster.risks(cluster.plan('2', "", Value{{"copies", 1}})), "");
  EXPECT_EQ(cluster.risks(cluster.canary('2', "d")), "");
  cluster.run(cluster.canary('2', "d"));
  EXPECT_EQ(cluster.risks(cluster.plan('2', "ab")), "");
}

TEST(DeploymentRisks, another_settings_file_is_one) {
  PlannedCluster cluster("a");
  const Value worker{{"file", "worker.toml"}};
  cluster.run(cluster.plan('1', ""));
  EXPECT_EQ(cluster.risks(cluster.plan('2', "", worker)), "removal:web");
  cluster.run(cluster.plan('2', "", worker));
  EXPECT_EQ(cluster.risks(cluster.plan('3', "", worker)), "");
  EXPECT_EQ(cluster.risks(cluster.plan('3', "", Value{{"file", "service.toml"}})), "removal:web");
  EXPECT_EQ(cluster.risks(cluster.plan('3', "", Value{{"whole", true}})), "removal:web");
}

TEST(UnmetRequests, a_machine_that_is_off_counts_unless_it_is_roaming_or_was_given_up_before) {
  PlannedCluster cluster("ab");
  cluster.run(cluster.plan('1', "ab"));
  EXPECT_THAT(cluster.unmet(), ElementsAre());
  PlannedCluster::set_off(cluster.fleet[1], true);
  cluster.run(cluster.plan('2', ""));
  EXPECT_THAT(cluster.unmet(),
              ElementsAre("web on b: the machine is off; the change is pending until it returns"));
  cluster.fleet[1].row.is_roaming = true;
  EXPECT_THAT(cluster.unmet(), ElementsAre());
  cluster.fleet[1].row.is_roaming = false;
  cluster.run(cluster.plan('3', "a"));
  EXPECT_THAT(cluster.unmet(), ElementsAre(testing::HasSubstr("the removal is pending")));
  cluster.run(cluster.plan('4', ""));
  EXPECT_THAT(cluster.unmet(), ElementsAre());
  cluster.run(plan_removal(cluster.current.value(), cluster.fleet, {}));
  EXPECT_THAT(cluster.unmet(), ElementsAre(testing::HasSubstr("the removal is pending")));
}

TEST(UnmetRequests, a_version_that_runs_nowhere_counts_even_if_its_machines_are_roaming) {
  PlannedCluster cluster("a");
  cluster.fleet[0].row.is_roaming = true;
  cluster.switch_all(true);
  cluster.run(cluster.plan('1', "a"));
  EXPECT_THAT(cluster.unmet(), ElementsAre("web 1111111 runs on no node"));
}

TEST(UnmetRequests, a_copy_that_is_disabled_or_unhealthy_counts) {
  PlannedCluster cluster("ab");
  cluster.run(cluster.plan('1', ""));
  for (const Readiness readiness : {Readiness::disabled, Readiness::unhealthy}) {
    cluster.fleet[1].reports["web"].stated_readiness = readiness;
    EXPECT_THAT(cluster.unmet(), ElementsAre(testing::StartsWith("web on b: not ready: ")));
  }
}

TEST(UnmetRequests, a_failed_rollout_counts_and_one_that_the_user_has_undone_does_not) {
  PlannedCluster cluster("ab");
  cluster.run(cluster.plan('1', ""));
  cluster.run(cluster.plan('f', ""));
  EXPECT_THAT(cluster.unmet(), ElementsAre(testing::StartsWith("the rollout of web fffffff has failed")));
  cluster.run(cluster.plan('f', "", Value{{"rollback", false}}));
  EXPECT_EQ(cluster.run(cluster.rollback()), "11");
  EXPECT_THAT(cluster.unmet(), ElementsAre());
}

TEST(RollbackPlan, goes_no_further_after_a_rollback_unless_it_names_the_version) {
  PlannedCluster cluster("ab");
  for (const char version : {'1', '2', '3'}) cluster.run(cluster.plan(version, ""));
  const auto is_refused = [&cluster] {
    const Result<Deployment> planned = cluster.rollback();
    return !planned && planned.error().detail()["reason"] == Value("rolled_back") &&
           !can_roll_back(cluster.current.value());
  };
  EXPECT_EQ(cluster.run(cluster.plan('f', "")), "33");
  EXPECT_TRUE(is_refused());
  EXPECT_EQ(cluster.run(cluster.canary('4', "a")), "43");
  EXPECT_EQ(cluster.run(cluster.rollback()), "33");
  EXPECT_TRUE(is_refused());
  cluster.current = cluster.rollback({.to = std::string(7, '2')}).value();
  EXPECT_TRUE(is_refused()) << "while it is running";
  EXPECT_EQ(cluster.run(Deployment(cluster.current.value())), "22");
  EXPECT_TRUE(is_refused());
  EXPECT_EQ(cluster.run(cluster.rollback({.to = std::string(7, '1')})), "11");
}

TEST(DeploymentPlan, machines_that_get_the_labels_later_are_named_as_long_as_the_selection_lasts) {
  PlannedCluster cluster("abcd");
  const auto label = [&](std::size_t at) { cluster.fleet[at].row.labels = {{"env", "prod"}}; };
  const auto uncovered_after = [&](const Result<Deployment>& planned) {
    cluster.run(planned.value());
    return Value(
        to_response(deployment_page(cluster.current.value_or(Deployment{}), cluster.fleet))["uncovered"]);
  };
  label(0);
  label(1);  // but its facts do not match
  const Result<Deployment> first =
      cluster.plan('1', "", Value{{"select", Value{{"labels", "env=prod"}, {"among", "a"}}}});
  EXPECT_EQ(selector_value(first.value().select), selector_value({.nodes = {"a"}}))
      << "what earlier releases read";
  EXPECT_EQ(uncovered_after(first), Value::array());
  label(2);
  const Value later = Value::array({"c"});
  EXPECT_EQ(uncovered_after(cluster.canary('2', "a")), later);
  EXPECT_EQ(uncovered_after(cluster.plan('2', "", Value{{"same_nodes", true}})), later);
  EXPECT_EQ(uncovered_after(cluster.plan('f', "d")), later);
  EXPECT_EQ(uncovered_after(cluster.plan('3', "d")), Value::array());
  EXPECT_EQ(uncovered_after(cluster.rollback()), later);
}

TEST(DeploymentPlan, names_the_nodes_that_lose_the_service_and_a_rollback_brings_it_back) {
  PlannedCluster cluster("abcd");
  EXPECT_EQ(cluster.run(cluster.plan('1', "abc")), "111-");
  EXPECT_THAT(cluster.plan('1', "ad")->rollout.removes, ElementsAre("b", "c"));
  EXPECT_EQ(cluster.run(cluster.plan('1', "ad")), "1--1");
  EXPECT_THAT(cluster.rollback()->rollout.removes, ElementsAre("d"));
  EXPECT_EQ(cluster.run(cluster.rollback()), "111-");
}

TEST(DeploymentPlan, a_rule_must_cover_the_nodes_that_get_or_lose_the_service) {
  PlannedCluster cluster("abcd");
  EXPECT_EQ(cluster.run(cluster.plan('1', "ab")), "11--");
  const Deployment current = cluster.current.value_or(Deployment());
  const auto affected = [&](const Result<Deployment>& next) {
    return affected_nodes(&current, next.value(), cluster.fleet);
  };
  EXPECT_THAT(affected(cluster.plan('2', "c")), ElementsAre("a", "b", "c"));
  EXPECT_THAT(affected(cluster.canary('2', "a")), ElementsAre("a"));
  EXPECT_THAT(affected(plan_removal(current, cluster.fleet, {})), ElementsAre("a", "b"));
  Deployment everywhere = cluster.plan('2', "*").value();
  pin_to_planned_nodes(everywhere);
  EXPECT_FALSE(everywhere.select.matches({.id = "joins-later"}));
  const auto only = [](std::string service) {
    return [service](const Deployment& row) { return row.service == service; };
  };
  EXPECT_TRUE(is_package_of_other_service({1, {{current}}}, "mine", current.package, only("mine")));
  EXPECT_FALSE(is_package_of_other_service({1, {{current}}}, "mine", current.package, only("web")));
  EXPECT_FALSE(is_package_of_other_service({1, {{current}}}, "web", current.package, only("mine")));
}

TEST(DeploymentPlan, a_canary_leaves_the_others_alone_and_is_not_a_version_to_return_to) {
  PlannedCluster cluster("abc");
  EXPECT_EQ(cluster.run(cluster.plan('1', "ab")), "11-");
  EXPECT_EQ(cluster.run(cluster.canary('2', "a")), "21-");
  EXPECT_EQ(cluster.run(cluster.canary('3', "c")), "213");
  EXPECT_EQ(cluster.run(cluster.canary('f', "ab")), "213");
  EXPECT_FALSE(cluster.rollback());
  EXPECT_EQ(cluster.run(cluster.rollback({.to = std::string(7, '1')})), "11-");
  EXPECT_EQ(cluster.run(cluster.canary('2', "a")), "21-");
  EXPECT_EQ(cluster.run(cluster.plan('2', "*")), "222");
  EXPECT_EQ(cluster.run(cluster.rollback()), "11-");
}

TEST(DeploymentPlan, machines_that_are_off_are_pending_and_count_neither_for_batches_nor_for_failures) {
  PlannedCluster cluster("abcde");
  for (const std::size_t off : {0U, 1U, 4U}) PlannedCluster::set_off(cluster.fleet[off], true);
  cluster.fleet[4].row.in_inventory = false;
  const Result<Deployment> planned = cluster.plan('1', "", Value{{"batch", "50%"}, {"max_failures", "25%"}});
  EXPECT_EQ(planned->rollout.steps, 2U);
  EXPECT_EQ(planned->rollout.max_failures, 0U);
  EXPECT_EQ(cluster.run(planned), "--11-");
  const Value page = to_response(deployment_page(*cluster.current, cluster.fleet));
  EXPECT_EQ(page["rollout"]["status"], Value("done"));
  EXPECT_EQ(page["nodes"].size(), 4U);
  EXPECT_EQ(page["nodes"][0]["pending"], Value(true));
  EXPECT_THAT(plan_removal(*cluster.current, cluster.fleet, {})->rollout.removes,
              ElementsAre("a", "b", "c", "d"));
}

TEST(DeploymentPlan, a_node_whose_retry_has_succeeded_is_not_shown_as_failed) {
  PlannedCluster cluster("a");
  (void)cluster.run(cluster.plan('f', "", Value{{"rollback", false}}));
  EXPECT_EQ(to_response(deployment_page(*cluster.current, cluster.fleet))["nodes"][0]["state"],
            Value("failed"));
  cluster.fleet[0].reports["web"].state = ServiceState::running;
  EXPECT_EQ(to_response(deployment_page(*cluster.current, cluster.fleet))["nodes"][0]["state"],
            Value("running"));
}

TEST(DeploymentPlan, a_node_that_has_stopped_responding_is_shown_as_unresponsive) {
  PlannedCluster cluster("ab");
  (void)cluster.run(cluster.plan('1', ""));
  cluster.fleet[1].is_silent = true;
  const Value nodes = to_response(deployment_page(*cluster.current, cluster.fleet))["nodes"];
  EXPECT_EQ(nodes[0]["unresponsive"], Value(false));
  EXPECT_EQ(nodes[1]["unresponsive"], Value(true));
  EXPECT_EQ(nodes[1]["unready_reason"], Value("the node does not respond"));
}

TEST(DeploymentPlan, a_live_node_does_not_lose_the_service_to_machines_that_are_all_off) {
  PlannedCluster cluster("ab");
  EXPECT_EQ(cluster.run(cluster.plan('1', "b")), "-1");
  EXPECT_EQ(cluster.run(cluster.plan('1', "a")), "1-");
  const Result<Deployment> planned_while_on = cluster.plan('2', "b");
  PlannedCluster::set_off(cluster.fleet[1], true);
  EXPECT_THAT(cluster.run(cluster.plan('2', "b")),
              testing::HasSubstr("off (b), and a would lose the service"));
  EXPECT_THAT(cluster.run(cluster.rollback()), testing::HasSubstr("a would lose the service"));
  EXPECT_EQ(cluster.run(planned_while_on), "1-");
  EXPECT_EQ(cluster.current->rollout.status, RolloutStatus::rolled_back);
}

TEST(DeploymentPlan, a_canary_needs_a_live_node) {
  PlannedCluster cluster("ab");
  EXPECT_EQ(cluster.run(cluster.plan('1', "")), "11");
  PlannedCluster::set_off(cluster.fleet[1], true);
  EXPECT_THAT(cluster.run(cluster.canary('2', "b")), testing::HasSubstr("nothing would be tested"));
  EXPECT_EQ(cluster.run(cluster.canary('2', "ab")), "21");
}

TEST(DeploymentPlan, a_version_that_ran_nowhere_removes_nothing_and_is_not_one_to_return_to) {
  for (const bool may_roll_back : {true, false}) {
    PlannedCluster cluster("abc");
    PlannedCluster::set_off(cluster.fleet[2], true);
    EXPECT_EQ(cluster.run(cluster.plan('1', "a")), "1--");
    EXPECT_EQ(cluster.run(cluster.plan('f', "bc", Value{{"max_failures", 1}, {"rollback", may_roll_back}})),
              may_roll_back ? "1--" : "1f-");
    EXPECT_EQ(cluster.run(cluster.plan('2', "ab")), "22-");
    EXPECT_THAT(cluster.current->previous(), ElementsAre(std::string(64, '1')));
  }
}

TEST(DeploymentPlan, replace_applies_only_to_the_nodes_that_it_was_given_for) {
  PlannedCluster cluster("ab");
  (void)cluster.run(cluster.plan('1', ""));
  (void)cluster.run(cluster.plan('2', "a", Value{{"canary", true}, {"replace", true}}));
  EXPECT_TRUE(cluster.current->may_replace("a"));
  EXPECT_FALSE(cluster.current->may_replace("b"));
  EXPECT_EQ(cluster.run(cluster.plan('f', "a", Value{{"replace", true}})), "21");
  EXPECT_FALSE(cluster.current->may_replace("b"));
  EXPECT_EQ(cluster.run(cluster.plan('3', "a", Value{{"replace", true}})), "3-");
  EXPECT_EQ(cluster.run(cluster.rollback()), "11");
  EXPECT_FALSE(cluster.current->may_replace("b"));
}

const Value stop_first{{"settings", Value::array({"reload=stop-first"})}};

TEST(RollbackPlan, has_the_batches_of_the_last_deployment_but_small_ones_if_the_service_stops_first) {
  PlannedCluster cluster("abcdefgh");
  const auto steps_after = [&](Value body, const Value& batch) {
    cluster.run(cluster.plan('1', "", body));
    cluster.run(cluster.plan('2', "", body.set("batch", batch)));
    return cluster.rollback().value().rollout.steps;
  };
  EXPECT_EQ(steps_after(Value::object(), "100%"), 1U);
  EXPECT_EQ(steps_after(Value::object(), 1), 8U);
  EXPECT_EQ(steps_after(stop_first, 1), 8U);
  EXPECT_EQ(steps_after(stop_first, "100%"), 4U);
  EXPECT_EQ(cluster.gap(cluster.rollback()), "");
  EXPECT_EQ(cluster.rollback({.batch = Batch{4}}).value().rollout.steps, 2U);
  EXPECT_THAT(cluster.gap(cluster.rollback({.batch = Batch{8}})), testing::HasSubstr("all copies at once"));
}

TEST(RollbackPlan, a_failure_stops_it_until_it_is_resumed_or_undone) {
  for (const bool is_resumed : {true, false}) {
    PlannedCluster cluster("abc");
    for (const char version : {'0', '1', '2'}) cluster.run(cluster.plan(version, ""));
    cluster.broken = {"b1"};
    EXPECT_EQ(cluster.run(cluster.rollback()), "112");
    EXPECT_EQ(cluster.current.value().rollout.status, RolloutStatus::failed);
    DeploymentRollback request;
    if (is_resumed)
      cluster.broken.clear();
    else
      request.to = "2";
    EXPECT_EQ(cluster.run(cluster.rollback(request)), is_resumed ? "111" : "222");
    EXPECT_EQ(cluster.current.value().previous().at(0).front(), is_resumed ? '0' : '1');
  }
}

TEST(RollbackPlan, a_disabled_copy_neither_stops_it_nor_excuses_another_failure) {
  for (const bool fails : {false, true}) {
    PlannedCluster cluster("abc");
    for (const char version : {'1', '2'}) cluster.run(cluster.plan(version, ""));
    cluster.fleet[2].reports["web"].stated_readiness = Readiness::disabled;
    if (fails) cluster.broken = {"a1"};
    EXPECT_EQ(cluster.run(cluster.rollback()).substr(0, 2), fails ? "12" : "11");
  }
}

TEST(RollbackPlan, it_tries_all_nodes_if_no_copy_is_ready) {
  PlannedCluster cluster("abc");
  for (const char version : {'1', '2'}) cluster.run(cluster.plan(version, ""));
  cluster.broken = {"a1", "a2", "b2", "c2"};
  cluster.follow();
  EXPECT_EQ(cluster.run(cluster.rollback()), "111");
}

TEST(RollbackPlan, an_unfinished_rollout_is_undone_in_the_given_batches_and_its_gap_is_named) {
  PlannedCluster cluster("abc");
  cluster.run(cluster.plan('1', "", stop_first));
  cluster.broken = {"c2"};
  EXPECT_EQ(cluster.run(cluster.plan('2', "", Value(stop_first).set("batch", 3).set("rollback", false))),
            "222");
  EXPECT_THAT(cluster.gap(cluster.rollback()), testing::HasSubstr("a gap"));
  const Deployment undone = cluster.rollback({.batch = Batch{1}}).value();
  EXPECT_EQ(cluster.gap(undone), "");
  cluster.current = undone;
  cluster.follow();
  EXPECT_EQ(cluster.versions(), "221");
  EXPECT_EQ(cluster.run(undone), "111");
}

TEST(UpdateGap, is_named_only_when_a_running_copy_of_a_service_that_stops_first_gets_another_version) {
  PlannedCluster cluster("a");
  EXPECT_EQ(cluster.gap(cluster.plan('1', "", stop_first)), "");
  cluster.run(cluster.plan('1', "", stop_first));
  EXPECT_EQ(cluster.gap(cluster.plan('1', "", stop_first)), "");
  EXPECT_EQ(cluster.gap(cluster.plan('2', "")), "");
  EXPECT_THAT(cluster.gap(cluster.plan('2', "", stop_first)), testing::HasSubstr("its only copy"));
}

TEST(UpdateGap, is_a_risk_only_if_the_service_has_several_copies) {
  PlannedCluster cluster("ab");
  const Value at_once = Value(stop_first).set("batch", "100%");
  cluster.run(cluster.plan('1', "a", stop_first));
  EXPECT_EQ(cluster.risks(cluster.plan('2', "", stop_first)), "");
  cluster.run(cluster.plan('1', "ab", stop_first));
  EXPECT_EQ(cluster.risks(cluster.plan('2', "", stop_first)), "");
  EXPECT_EQ(cluster.risks(cluster.plan('1', "", at_once)), "");
  EXPECT_EQ(cluster.risks(cluster.plan('2', "", at_once)), "outage:web");
  cluster.fleet[0].folder = cluster.fleet[1].folder = "shared";
  EXPECT_EQ(cluster.risks(cluster.plan('2', "", stop_first)), "");
  cluster.fleet[1].folder = "own";
  PlannedCluster::set_off(cluster.fleet[1], true);
  EXPECT_EQ(cluster.risks(cluster.plan('2', "", stop_first)), "outage:web");
}

/// Version 1 runs on a and b, which are off.
class VersionOnTrial : public testing::Test {
 protected:
  VersionOnTrial() {
    cluster_.run(cluster_.plan('1', "ab"));
    cluster_.switch_all(true);
  }
  const Rollout& rollout() { return cluster_.current.value().rollout; }
  void deploy(char version, const Value& body = Value::object()) {
    cluster_.run(cluster_.plan(version, "ab", body).value());
    EXPECT_EQ(rollout().status, RolloutStatus::done);
  }
  std::string after_return() {
    cluster_.switch_all(false);
    return cluster_.pass(std::chrono::seconds(30));
  }

  PlannedCluster cluster_{"ab"};
};

TEST_F(VersionOnTrial, is_rolled_back_in_batches_when_it_fails) {
  deploy('f');
  EXPECT_EQ(cluster_.pass(std::chrono::hours(1)), "11");
  EXPECT_TRUE(rollout().is_on_trial);
  EXPECT_EQ(after_return(), "11");
  EXPECT_EQ(rollout().status, RolloutStatus::rolled_back);
  EXPECT_EQ(rollout().steps, 2U);
  EXPECT_THAT(cluster_.current.value().previous(), testing::IsEmpty());
}

TEST_F(VersionOnTrial, stays_once_a_copy_has_passed) {
  deploy('2');
  PlannedCluster::set_off(cluster_.fleet[0], false);
  EXPECT_EQ(cluster_.pass(std::chrono::seconds(30)), "21");
  EXPECT_FALSE(rollout().is_on_trial);
  cluster_.broken = {"b2"};
  EXPECT_EQ(after_return(), "22");
}

TEST_F(VersionOnTrial, only_stops_with_no_rollback) {
  deploy('f', Value{{"rollback", false}});
  EXPECT_EQ(after_return(), "ff");
  EXPECT_EQ(rollout().status, RolloutStatus::failed);
  EXPECT_EQ(cluster_.run(cluster_.rollback()), "11");
}

TEST_F(VersionOnTrial, blocks_no_later_deployment_and_is_not_returned_to) {
  deploy('2');
  deploy('f');
  deploy('f');
  EXPECT_EQ(after_return(), "11");
}

TEST_F(VersionOnTrial, is_not_one_that_has_run_before) {
  deploy('1');
  EXPECT_FALSE(rollout().is_on_trial);
  deploy('2');
  cluster_.run(cluster_.rollback().value());
  EXPECT_FALSE(rollout().is_on_trial);
  EXPECT_EQ(after_return(), "11");
}

TEST_F(VersionOnTrial, is_not_judged_by_a_disabled_copy_but_by_an_unhealthy_one_of_an_earlier_release) {
  deploy('2');
  cluster_.fleet[0].reports["web"].stated_readiness = Readiness::disabled;
  cluster_.broken = {"a2"};
  PlannedCluster::set_off(cluster_.fleet[0], false);
  EXPECT_EQ(cluster_.pass(std::chrono::hours(1)), "21");
  cluster_.fleet[1].reports["web"].stated_readiness = Readiness::unhealthy;
  EXPECT_EQ(after_return(), "11");
}

TEST_F(VersionOnTrial, is_not_judged_by_a_node_that_is_stopping) {
  deploy('2');
  cluster_.fleet[0].reports["web"].is_node_stopping = true;
  cluster_.broken = {"a2"};
  PlannedCluster::set_off(cluster_.fleet[0], false);
  EXPECT_EQ(cluster_.pass(std::chrono::hours(1)), "21");
  EXPECT_TRUE(rollout().is_on_trial);
  cluster_.fleet[0].reports["web"].is_node_stopping = false;
  EXPECT_EQ(cluster_.pass(std::chrono::minutes(1)), "11");
}

/// One random change. Checks that exactly the nodes that the plan names get the version or lose the service.
void check_random_change(PlannedCluster& cluster, std::minstd_rand& random) {
  std::string names;
  for (const char name : std::string_view("abcde"))
    if (random() % 2 == 0) names += name;
  const char version = "1234f"[random() % 5];
  const auto kind = random() % 4;
  const Result<Deployment> planned = kind == 0   ? cluster.rollback()
                                     : kind == 1 ? cluster.canary(version, names)
                                                 : cluster.plan(version, names);
  if (!planned) return;
  std::string expected = cluster.versions();
  if (!planned->rollout.package.starts_with('f')) {
    for (const RolloutNode& node : planned->rollout.nodes)
      expected[static_cast<std::size_t>(node.id[0] - 'a')] = planned->rollout.package[0];
    for (const std::string& id : planned->rollout.removes)
      expected[static_cast<std::size_t>(id[0] - 'a')] = '-';
  }
  EXPECT_EQ(cluster.run(planned), expected);
  EXPECT_LE(cluster.current->previous().size(), Deployment::max_previous);
}

TEST(DeploymentPlan, any_sequence_of_changes_does_what_its_plans_say_and_nothing_else) {
  for (unsigned seed = 1; seed <= 200 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::minstd_rand random(seed);
    PlannedCluster cluster("abcde");
    (void)cluster.run(cluster.plan('1', "abc"));
    for (int change = 0; change < 20; ++change) check_random_change(cluster, random);
  }
}

TEST(DeploymentRequestBody, an_unknown_member_is_refused_unless_it_is_null) {
  const PlannedCluster cluster("a");
  EXPECT_TRUE(cluster.plan('1', "", Value{{"zone", nullptr}, {"batch", nullptr}}));
  EXPECT_THAT(cluster.plan('1', "", Value{{"zone", 1}}).error().message(),
              testing::StartsWith("zone: unknown field"));
}

}  // namespace
}  // namespace p2p
