#include "access/users/user_texts.hpp"

#include "auth/team_test_kit.hpp"

namespace p2p::test_team {
namespace {

struct UserTexts : testing::Test {
  AccessTable table = team_table();

  /// What the response to a change of `name` says.
  AccessChange consequences(const std::string& name, const Edit& edit, bool has_provider = true) {
    AccessChange change{.name = name, .old_role = role_in(table, name)};
    const AccessTable before = std::exchange(table, after(table, "first", {edit}));
    describe_consequences(before, table, has_provider, change);
    return change;
  }
  static bool warns_of_lockout(const AccessChange& change) {
    return std::ranges::count(change.warnings, no_administrator_warning) > 0;
  }
  void add_api_key(const std::string& id, const std::string& by, std::optional<WallTime> expires = {}) {
    ASSERT_TRUE(
        table.add_api_key("ci", {.id = id, .secret_hash = "hash", .expires = expires, .created_by = by}));
  }
};

TEST_F(UserTexts, all_that_a_user_has_created_for_others_is_left_behind_unless_it_has_expired) {
  ASSERT_TRUE(
      table.add_user({.name = "ci", .role = Role::admin, .created = team_day, .created_by = "alice"}));
  add_api_key("k1", "alice via sudo");
  add_api_key("expired", "alice", team_day);
  add_api_key("of-another", "alice2");
  ASSERT_TRUE(table.add_key("ci", std::string(32, 'c'), {.invited_by = "alice"}));
  for (const char* name : {"group:ops", "alice"})
    ASSERT_TRUE(table.add_rule(name, {.id = "r1", .action = "logs", .created_by = "alice"}));
  std::vector<std::string> found;
  for (const LeftBehind& left : access_left_by(table, "alice", team_day))
    found.push_back(left.kind + ": " + left.removal);
  std::ranges::sort(found);
  EXPECT_EQ(found, (std::vector<std::string>{
                       "API key: p2p_admin token revoke k1",
                       "invited device: p2p_admin token revoke " + login_key_id(std::string(32, 'c')),
                       "rule: p2p_admin allow rm r1", "user: p2p_admin user rm ci"}));
}

TEST_F(UserTexts, an_api_key_of_an_unknown_creator_is_pointed_out) {
  ASSERT_TRUE(table.add_user({"ci", Role::admin, team_day}));
  add_api_key("known", "bob");
  add_api_key("expired", "", team_day);
  EXPECT_TRUE(unattributed_key_warnings(table, "alice", team_day).empty());
  add_api_key("old", "");
  EXPECT_TRUE(unattributed_key_warnings(table, "alice", team_day).at(0).contains("API keys of ci;"));
}

TEST_F(UserTexts, only_an_administrator_with_a_device_or_a_past_sso_login_can_log_in) {
  table = after(table, "first", {sso_row("eve", Role::admin)});
  ASSERT_TRUE(table.add_user({"ci", Role::admin, team_day}));
  add_api_key("k1", "bob");
  EXPECT_FALSE(can_administrator_log_in(table, true));
  table = after(table, "first", {login_of(person("alice", {"root"}))});
  EXPECT_TRUE(can_administrator_log_in(table, true));
  EXPECT_FALSE(can_administrator_log_in(table, false));
}

TEST_F(UserTexts, the_loss_of_the_last_administrator_is_warned_of_however_it_happens) {
  EXPECT_FALSE(warns_of_lockout(consequences("bob", role_for("bob", Role::admin))));
  const AccessTable local = table;
  EXPECT_FALSE(warns_of_lockout(consequences("", loss_of_laptop())));
  EXPECT_TRUE(warns_of_lockout(consequences("", [](AccessTable& next) {
    return next.remove_login_key("bob", login_key_id(phone_key), team_day);
  })));
  table = local;
  EXPECT_TRUE(warns_of_lockout(consequences("bob", role_for("bob", Role::viewer))));
  table = after(local, "first", {login_of(person("alice", {"root"}))});
  EXPECT_FALSE(warns_of_lockout(consequences("bob", removal_of("bob"))));
  EXPECT_TRUE(warns_of_lockout(consequences("group:root", removal_of("group:root"))));
}

TEST_F(UserTexts, a_change_names_whose_work_it_ends_and_the_group_that_overrules_it) {
  EXPECT_TRUE(consequences("alice", role_for("alice", Role::viewer))
                  .warnings.at(0)
                  .starts_with("alice keeps the role operator through group:ops"));
  const AccessChange change = consequences("group:ops", role_for("group:ops", Role::viewer));
  EXPECT_EQ(change.ended_work, std::vector<std::string>{"alice"});
  EXPECT_EQ(change.role, Role::viewer);
}

TEST_F(UserTexts, the_rules_of_groups_count_towards_the_limit_of_a_user) {
  for (std::size_t i = 0; i < TokenOrigin::max_rules; ++i)
    ASSERT_TRUE(table.add_rule("group:ops", {.id = std::to_string(i)}));
  EXPECT_TRUE(excess_rule_warnings(table, *table.find_user("alice")).empty());
  ASSERT_TRUE(table.add_rule("alice", {.id = "own"}));
  EXPECT_TRUE(
      excess_rule_warnings(table, *table.find_user("alice")).at(0).starts_with("alice has 101 rules"));
}

}  // namespace
}  // namespace p2p::test_team
