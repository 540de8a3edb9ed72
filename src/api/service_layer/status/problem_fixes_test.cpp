#include "service_layer/status/problem_fixes.hpp"

#include <gtest/gtest.h>

#include "service_layer/status/problem_advice.hpp"

namespace p2p {
namespace {

using FixCommands = std::vector<std::string>;

/// For a problem of `service` on the nodes a and b, where `deployment` outlines its deployment.
FixCommands fix_commands(ProblemCode code, const std::string& service, const Value& deployment = {},
                         const ReportedState& state = {}) {
  const ProblemIdentity id = make_problem(code, {service, "why"}).id;
  ProblemList list{.problems = {{.id = id, .service = service, .state = state, .nodes = {"a", "b"}}},
                   .summary = {{.id = id, .nodes = {"a", "b"}}}};
  add_problem_advice(list, {});
  add_problem_fixes(list, Value::object().set(service, deployment));
  FixCommands commands;
  for (const ProblemFix& fix : list.summary.front().fixes) commands.push_back(fix.command);
  return commands;
}

TEST(ProblemFixes, reload_all_failed_copies_but_only_one_that_runs) {
  EXPECT_EQ(fix_commands(ProblemCode::service_not_running, "shop"),
            FixCommands{"p2p_admin service reload shop --node a,b"});
  EXPECT_EQ(fix_commands(ProblemCode::service_unhealthy, "shop"),
            FixCommands{"p2p_admin service reload shop --node a"});
}

TEST(ProblemFixes, have_no_rollback_for_copies_that_the_deployment_has_not_installed) {
  const Value deployment{{"can_roll_back", true}, {"nodes", Array{Value("c")}}};
  EXPECT_EQ(fix_commands(ProblemCode::service_unhealthy, "shop", deployment).size(), 1U);
}

TEST(ProblemFixes, do_not_undo_a_rollback_that_is_running) {
  const Value deployment{
      {"can_roll_back", true}, {"is_rolling", true}, {"is_rollback", true}, {"nodes", Array{Value("a")}}};
  EXPECT_EQ(fix_commands(ProblemCode::service_unhealthy, "shop", deployment).back(),
            "p2p_admin deploy watch shop");
}

TEST(ProblemFixes, never_contain_shell_code_from_the_name_of_a_node) {
  for (const ProblemCode code : {ProblemCode::service_not_running, ProblemCode::node_draining})
    for (const char* node : {"a;reboot", "$(id)", "--all", "a b"}) {
      const ProblemIdentity id = make_problem(code, {"shop", "why"}).id;
      ProblemList list{.problems = {{.id = id, .service = "shop", .nodes = {node}}},
                       .summary = {{.id = id, .nodes = {node}}}};
      add_problem_advice(list, {});
      add_problem_fixes(list, Value::object());
      EXPECT_TRUE(list.summary.front().fixes.empty()) << node;
    }
}

TEST(ProblemFixes, have_no_deployment_while_a_rollout_would_refuse_it) {
  for (const ProblemCode code : {ProblemCode::deployed_files_edited, ProblemCode::copies_missing})
    EXPECT_EQ(fix_commands(code, "shop", Value{{"is_rolling", true}}),
              FixCommands{"p2p_admin deploy watch shop"});
}

TEST(ProblemFixes, never_take_a_stateful_copy_from_its_data) {
  for (const ProblemCode code : {ProblemCode::service_runs_nowhere, ProblemCode::copies_missing}) {
    EXPECT_EQ(fix_commands(code, "shop", Value{{"is_stateful", false}}).size(), 2U);
    EXPECT_EQ(fix_commands(code, "shop", Value{{"is_stateful", true}}), FixCommands());
  }
}

TEST(ProblemFixes, lead_back_to_data_that_a_move_has_left_behind) {
  const Value deployment{{"nodes", Array{Value("a")}}, {"moved_from", "c"}};
  EXPECT_EQ(fix_commands(ProblemCode::stateful_data_missing, "db", deployment).front(),
            "p2p_admin service move db --node c");
}

TEST(ProblemFixes, offer_a_restore_for_lost_data) {
  EXPECT_EQ(fix_commands(ProblemCode::data_lost, "db", Value{{"data_lost_on", Array{Value("a")}}}),
            (FixCommands{"p2p_admin service restore db FILE --node a",
                         "p2p_admin service accept-loss db --node a"}));
}

TEST(ProblemFixes, do_not_enable_a_copy_that_waits_for_its_lease) {
  const ReportedState state{.status = "stopped", .reason = {.failure = ReportedFailure{.step = "standby"}}};
  EXPECT_EQ(fix_commands(ProblemCode::service_not_running, "shop", {}, state), FixCommands());
}

TEST(ProblemFixes, never_contain_a_reported_name_that_a_shell_would_interpret) {
  EXPECT_EQ(fix_commands(ProblemCode::service_not_running, "shop; reboot"), FixCommands());
  EXPECT_EQ(fix_commands(ProblemCode::service_waiting, "shop", {}, {.step = "wait for $(reboot)"}),
            FixCommands());
}

}  // namespace
}  // namespace p2p
