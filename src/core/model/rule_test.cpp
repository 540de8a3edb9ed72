#include "model/rule.hpp"

#include <string>

#include <gtest/gtest.h>

namespace p2p {
namespace {

std::string rule_problem(const Rule& rule) {
  const Result<void> checked = rule.check();
  return checked ? "" : checked.error().message();
}

bool covers_unit(const char* glob, const char* unit) {
  return Rule{.action = std::string("unit:") + glob}.covers({.action = Action::unit, .object = unit});
}

TEST(Rule, the_name_of_a_unit_is_completed_as_systemctl_does) {
  EXPECT_TRUE(covers_unit("nginx", "nginx.service"));
  EXPECT_TRUE(covers_unit("nginx.service", "nginx"));
  EXPECT_TRUE(covers_unit("shop-*", "shop-api"));
  EXPECT_TRUE(covers_unit("*.timer", "backup.timer"));
  EXPECT_TRUE(covers_unit(R"(a\x2db)", R"(a\x2db)"));
  EXPECT_FALSE(covers_unit("nginx", "nginx.socket"));
  EXPECT_FALSE(covers_unit("nginx", "nginx2"));
  EXPECT_FALSE(covers_unit("nginx", "nginx*"));
  EXPECT_FALSE(covers_unit("*", "poweroff.target"));
}

TEST(Rule, a_machine_must_match_a_name_and_all_labels) {
  const Rule rule{.nodes = {"web-*", "db-1", "!web-9"}, .labels = {"team=shop", "env=pro*"}};
  const auto selects = [&](const char* id, const char* env) {
    return rule.selects({id, {{"team", "shop"}, {"env", env}}});
  };
  EXPECT_TRUE(selects("web-1", "prod"));
  EXPECT_TRUE(selects("db-1", "prod"));
  EXPECT_FALSE(selects("web-9", "prod"));
  EXPECT_FALSE(selects("db-2", "prod"));
  EXPECT_FALSE(selects("web-1", "test"));
  EXPECT_FALSE(rule.selects({"web-1"}));
}

TEST(Rule, one_that_names_no_machine_or_an_unknown_action_allows_nothing) {
  EXPECT_FALSE(Rule{}.selects({"web-1"}));
  EXPECT_FALSE(Rule{.nodes = {"!db-1"}}.selects({"web-1"}));
  EXPECT_FALSE(
      (Rule{.action = "runaway", .account = "www"}.covers({.action = Action::run, .account = "www"})));
  EXPECT_FALSE(Rule{.action = "run"}.covers({.action = Action::run})) << "the node's own account";
}

TEST(Rule, what_cannot_be_enforced_is_refused_with_the_remedy) {
  const std::vector<std::string> all{"*"};
  EXPECT_EQ(rule_problem({.action = "shell", .nodes = all, .account = "postgres"}), "");
  EXPECT_EQ(rule_problem({.action = "call:shop/*", .labels = {"team=shop"}}), "");
  for (const char* action : {"run", "shell", "cp"})
    for (const char* account : {"", "p2p_admin"})
      EXPECT_TRUE(rule_problem({.action = action, .nodes = all, .account = account}).contains("add --as"));
  EXPECT_TRUE(rule_problem({.action = "forward", .nodes = all}).contains("add --port"));
  EXPECT_TRUE(rule_problem({.action = "logs"}).contains("names no machines"));
  for (const char* action : {"unit:", "unit:a b", "call:*/*", "call:shop", "deploy:*", "logs:x", "Run",
                             "call:system/execute_command", "call:system/service_action"})
    EXPECT_NE(rule_problem({.action = action, .nodes = all}), "") << action;
  for (const char* label : {"team", "!team=shop", "team!=shop", "team=", "=shop"})
    EXPECT_NE(rule_problem({.action = "logs", .labels = {label}}), "") << label;
  EXPECT_NE(rule_problem({.action = "logs", .nodes = all, .account = "www"}), "");
  EXPECT_NE(rule_problem({.action = "logs", .nodes = all, .ports = {22}}), "");
}

TEST(Rule, those_that_amount_to_root_have_a_warning) {
  for (const Rule& rule : {Rule{.action = "deploy:shop"}, Rule{.action = "cp", .account = "root"},
                           Rule{.action = "unit:*"}, Rule{.action = "unit:*.socket"}})
    EXPECT_TRUE(rule.warnings().at(0).contains("amounts to root")) << rule.action;
  for (const Rule& rule : {Rule{.action = "unit:nginx*"}, Rule{.action = "run", .account = "www"}})
    EXPECT_TRUE(rule.warnings().empty()) << rule.action;
}

TEST(Rule, one_for_methods_of_system_names_those_that_reach_the_work_of_others) {
  std::string text;
  for (const std::string& warning : Rule{.action = "call:system/*"}.warnings()) text += warning + '\n';
  for (const char* method : {"terminate_process", "read_audit", "read_log", "list_processes",
                             "get_process_info", "invalidate_results"})
    EXPECT_TRUE(text.contains(method)) << method;
  EXPECT_EQ(Rule{.action = "call:system/read_*"}.warnings().size(), 2U);
  for (const char* action : {"call:system/ping", "call:shop/*"})
    EXPECT_TRUE(Rule{.action = action}.warnings().empty()) << action;
}

TEST(Rule, its_size_is_limited) {
  const auto read = [](Value row) {
    return from_stored<Rule>(row.set("id", "a").set("created", 0).set("by", "ann"));
  };
  EXPECT_TRUE(read({{"action", "forward"}, {"ports", Value::array({65535})}}));
  EXPECT_FALSE(read({{"action", "unit:" + std::string(Rule::max_bytes, 'a')}}));
  EXPECT_FALSE(read({{"action", "logs"}, {"nodes", Array(Rule::max_terms + 1, "a")}}));
  EXPECT_FALSE(read({{"action", "forward"}, {"ports", Value::array({65536})}}));
}

}  // namespace
}  // namespace p2p
