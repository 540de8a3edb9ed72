#include "model/rights.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace p2p {
namespace {

/// The machines web-* have the label team=shop.
Rights rights_of_eve(std::vector<Rule> rules) {
  return {{{"eve", {7, std::move(rules)}}}, [](const Rights::Nodes& ids) {
            std::vector<RuleMachine> machines;
            for (const std::string& id : ids)
              machines.push_back({id, {{"team", id.starts_with("web") ? "shop" : "data"}}});
            return machines;
          }};
}

std::shared_ptr<Caller> eve_as(Role role = Role::viewer, std::int64_t user_id = 7) {
  auto caller = std::make_shared<Caller>();
  caller->subject = "eve";
  caller->role = role;
  caller->user_id = user_id;
  caller->credential = TokenOrigin{"eve", "token"};
  return caller;
}

bool may_call_system(const Rights& rights, const CallerPtr& caller, const char* method, const Value& params) {
  return rights.admit_call(caller, {"system", method}, params, Role::admin, {"web-1"}).has_value();
}

TEST(Rights, an_admitted_caller_keeps_her_role_and_names_the_deciding_rules) {
  const Rights rights = rights_of_eve({{.id = "a", .action = "logs", .labels = {"team=shop"}},
                                       {.id = "b", .action = "logs", .nodes = {"mail"}},
                                       {.id = "c", .action = "logs", .nodes = {"db-1"}}});
  const CallerPtr by = rights.admit(eve_as(), {.action = Action::logs}, {"web-1", "web-2", "db-1"}).value();
  EXPECT_EQ(by->role, Role::viewer);
  EXPECT_EQ(by->rules, (std::vector<std::string>{"a", "c"}));
  EXPECT_EQ(by->credential.value_or(TokenOrigin()).rules, by->rules);
  const Error refusal = rights.admit(by, {.action = Action::logs}, {"web-1", "db-2"}).error();
  EXPECT_EQ(refusal.message(), "eve has the viewer role, and no rule allows logs on db-2");
}

TEST(Rights, the_name_of_a_user_is_not_enough) {
  const Rights rights = rights_of_eve({{.id = "a", .action = "logs", .nodes = {"*"}}});
  for (const CallerPtr caller : {eve_as(Role::viewer, 0), eve_as(Role::viewer, 8), eve_as(Role::node)}) {
    EXPECT_FALSE(rights.admit(caller, {.action = Action::logs}, {"web-1"}));
    EXPECT_EQ(rights.actions_held(*caller), 0);
  }
}

TEST(Rights, only_a_job_starts_reads_and_stops_its_command) {
  const Rights rights = rights_of_eve({{.id = "a", .action = "run", .nodes = {"*"}, .account = "www"},
                                       {.id = "b", .action = "call:system/*", .nodes = {"*"}}});
  const auto job = eve_as();
  job->job = "j1";
  for (const char* method : {"start_command", "read_command", "follow_command", "stop_command"}) {
    EXPECT_TRUE(may_call_system(rights, job, method, {{"job", "j1"}, {"user", "www"}})) << method;
    EXPECT_FALSE(may_call_system(rights, job, method, {{"job", "j2"}, {"user", "www"}})) << method;
    EXPECT_FALSE(may_call_system(rights, eve_as(), method, {{"job", "j1"}, {"user", "www"}})) << method;
  }
  EXPECT_FALSE(may_call_system(rights, job, "start_command", {{"job", "j1"}}));
  EXPECT_FALSE(may_call_system(rights, job, "start_command",
                               {{"job", "j1"}, {"user", "www"}, {"reboot", Value::object()}}));
  EXPECT_FALSE(may_call_system(rights, eve_as(), "execute_command", {{"command", "id"}}));
  EXPECT_TRUE(may_call_system(Rights(), job, "stop_command", {{"job", "j1"}}))
      << "after its rule was removed";
}

TEST(Rights, the_check_after_a_reboot_needs_a_rule_to_run_as_root) {
  const Rule reboot{.id = "a", .action = "reboot", .nodes = {"*"}};
  const Rule as_root{.id = "b", .action = "run", .nodes = {"*"}, .account = "root"};
  const Value checked{{"check", "id"}};
  EXPECT_TRUE(rights_of_eve({reboot}).admit_job(eve_as(), {}, Value::object(), {"web-1"}));
  EXPECT_FALSE(rights_of_eve({reboot}).admit_job(eve_as(), {}, checked, {"web-1"}));
  EXPECT_TRUE(rights_of_eve({reboot, as_root}).admit_job(eve_as(), {}, checked, {"web-1"}));
}

TEST(Rights, an_operator_may_ask_for_the_status_of_a_unit_and_nothing_more) {
  const auto may = [](Role role, const char* action) {
    return may_call_system(Rights(), eve_as(role), "service_action",
                           {{"service_name", "ssh"}, {"action", action}});
  };
  EXPECT_TRUE(may(Role::operator_, "status"));
  EXPECT_FALSE(may(Role::operator_, "stop"));
  EXPECT_FALSE(may(Role::viewer, "status"));
}

TEST(Rights, one_rule_must_match_action_machine_and_account_together) {
  constexpr std::array<const char*, 3> actions{"run", "shell", "cp"}, nodes{"a", "b", "c"},
      accounts{"x", "y", "z"};
  for (unsigned seed = 1; seed <= 300; ++seed) {
    std::minstd_rand random(seed);
    const auto any = [&](const auto& words) { return words.at(random() % words.size()); };
    std::vector<Rule> rules(random() % 12);
    for (Rule& rule : rules)
      rule = {.id = "r", .action = any(actions), .nodes = {any(nodes)}, .account = any(accounts)};
    const std::string action = any(actions), account = any(accounts);
    const Rights::Nodes selected{any(nodes), any(nodes)};
    const bool is_written = std::ranges::all_of(selected, [&](const std::string& node) {
      return std::ranges::any_of(rules, [&](const Rule& rule) {
        return rule.action == action && rule.account == account && rule.nodes.at(0) == node;
      });
    });
    const WantedAction act{.action = WantedAction::parse(action).value().action, .account = account};
    EXPECT_EQ(rights_of_eve(rules).admit(eve_as(), act, selected).has_value(), is_written) << "seed " << seed;
  }
}

TEST(Rights, an_owner_reaches_one_service_and_a_reviewer_none_whatever_the_other_rules_are) {
  constexpr std::array<const char*, 5> actions{"own:shop", "own:db", "deploy:shop", "review", "mute"};
  constexpr std::array<const char*, 2> nodes{"web-1", "web-2"}, services{"shop", "db"};
  std::size_t as_owner = 0, despite_ownership = 0;
  for (unsigned seed = 1; seed <= 500; ++seed) {
    SCOPED_TRACE(seed);
    std::minstd_rand random(seed);
    const auto any = [&](const auto& words) { return words.at(random() % words.size()); };
    std::vector<Rule> rules(random() % 6);
    for (std::size_t i = 0; i < rules.size(); ++i)
      rules[i] = {.id = std::to_string(i), .action = any(actions), .nodes = {any(nodes)}};
    const Rights rights = rights_of_eve(rules);
    const std::string service = any(services);
    const auto has = [&](const std::string& action) {
      return std::ranges::any_of(
          rules, [&](const Rule& rule) { return rule.action == action && rule.nodes.at(0) == "web-1"; });
    };
    const bool owns = has("own:" + service), deploys = has("deploy:" + service);
    const auto eve = eve_as();
    eve->job = "j";
    const auto deployer = rights.admit(eve, {.action = Action::deploy, .object = service}, {"web-1"});
    ASSERT_EQ(deployer.has_value(), owns || deploys);
    if (deployer) {
      EXPECT_EQ(rights.is_admitted_as_owner(**deployer), !deploys);
    }
    as_owner += owns && !deploys ? 1 : 0;
    despite_ownership += owns && deploys ? 1 : 0;
    EXPECT_EQ(rights.admit_to_service(eve, Role::operator_, service, {"web-1"}).has_value(), owns);
    EXPECT_EQ(std::ranges::count(rights.owned_services("eve", "web-1"), service), owns ? 1 : 0);
    EXPECT_EQ(may_call_system(rights, eve, "read_log", {{"service", Value::array({service})}}), owns);
    EXPECT_EQ(may_call_system(rights, eve, "start_command", {{"job", "j"}, {"service", service}}), owns);
    for (const Value& filter :
         {Value(), Value(service), Value::array(), Value::array({"*"}), Value::array({service, "billing"})})
      EXPECT_FALSE(may_call_system(rights, eve, "read_log", {{"service", filter}}));
    EXPECT_FALSE(may_call_system(rights, eve, "start_command", {{"job", "j"}}));
    EXPECT_FALSE(may_call_system(rights, eve, "start_command",
                                 {{"job", "j"}, {"service", service}, {"user", "root"}}));
    for (const char* method : {"read_journal", "read_audit", "execute_command", "list_processes"})
      EXPECT_FALSE(may_call_system(rights, eve, method, {{"service", Value::array({service})}}));
    EXPECT_EQ(rights.may_review(*eve), std::ranges::count(rules, "review", &Rule::action) > 0);
  }
  EXPECT_GT(as_owner, 20U);
  EXPECT_GT(despite_ownership, 2U);
}

TEST(Rights, nobody_owns_the_service_system_or_reviews_single_machines) {
  EXPECT_FALSE((Rule{.action = "own:system", .nodes = {"*"}}.check()));
  EXPECT_FALSE((Rule{.action = "review", .nodes = {"web-1"}}.check()));
}

TEST(Rights, a_runbook_rule_admits_only_the_calls_of_that_runbooks_job) {
  const Rights rights = rights_of_eve({{.id = "a", .action = "runbook:vacuum", .nodes = {"web-1"}},
                                       {.id = "b", .action = "runbook:reindex", .nodes = {"db-1"}}});
  for (const std::string runbook : {"", "reindex", "vacuum"}) {
    const auto eve = eve_as();
    eve->job = "j";
    eve->runbook = runbook;
    const Value params{{"job", "j"}, {"service_name", "nginx"}, {"runbook", "vacuum"}};
    EXPECT_EQ(may_call_system(rights, eve, "start_command", params), runbook == "vacuum");
    EXPECT_EQ(may_call_system(rights, eve, "service_action", params), runbook == "vacuum");
    EXPECT_FALSE(may_call_system(rights, eve, "execute_command", params));
  }
}

}  // namespace
}  // namespace p2p
