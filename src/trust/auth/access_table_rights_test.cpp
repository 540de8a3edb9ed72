// Roles, groups and devices in one access table, and their stored form.
#include "auth/team_test_kit.hpp"
#include "auth/unreadable_rows.hpp"

namespace p2p::test_team {
namespace {

struct TeamRights : testing::Test {
  const AccessTable team = team_table();

  [[nodiscard]] AccessTable with(const std::vector<Edit>& edits) const { return after(team, "first", edits); }
  static Edit rule_for(const std::string& name, const std::string& id) {
    return [=](AccessTable& table) {
      return table.add_rule(
          name, {.id = id, .action = "audit", .nodes = {"*"}, .created = team_day, .created_by = "bob"});
    };
  }
};

TEST_F(TeamRights, a_promotion_keeps_keys_and_tokens_and_a_demotion_keeps_only_keys) {
  for (const Role role : {Role::viewer, Role::operator_, Role::admin}) {
    const AccessTable table = with({role_for("bob", role)});
    EXPECT_EQ(role_in(table, "bob"), role);
    EXPECT_EQ(table.find_user("bob")->keys, team.find_user("bob")->keys);
    EXPECT_EQ(ends_tokens(table, team, "bob"), role == Role::viewer);
    EXPECT_FALSE(ends_tokens(table, table, "bob"));
  }
}

TEST_F(TeamRights, only_an_sso_user_can_have_no_role_and_nobody_that_of_a_node) {
  AccessTable table = team;
  EXPECT_FALSE(table.set_role("bob", Role::none, team_day));
  EXPECT_FALSE(table.set_role("group:ops", Role::none, team_day));
  EXPECT_FALSE(table.set_role("alice", Role::node, team_day));
  EXPECT_EQ(table.set_role("eve", Role::viewer, team_day).error().code(), Errc::not_found);
  EXPECT_TRUE(table.set_role("alice", Role::none, team_day));
}

TEST_F(TeamRights, an_sso_user_has_the_highest_of_their_own_role_and_their_groups) {
  const AccessTable promoted = with({role_for("alice", Role::admin)});
  EXPECT_EQ(role_in(promoted, "alice"), Role::admin);
  const AccessTable lowered = after(promoted, "first", {role_for("alice", Role::viewer)});
  EXPECT_EQ(role_in(lowered, "alice"), Role::operator_);
  EXPECT_TRUE(ends_tokens(lowered, promoted, "alice"));
  EXPECT_FALSE(ends_tokens(after(lowered, "first", {role_for("alice", Role::none)}), lowered, "alice"));
}

TEST_F(TeamRights, members_follow_the_role_of_their_group_and_stay_logged_in) {
  const AccessTable raised = with({role_for("group:ops", Role::admin)});
  EXPECT_EQ(role_in(raised, "alice"), Role::admin);
  EXPECT_FALSE(ends_tokens(raised, team, "alice"));
  const AccessTable lowered =
      after(raised, "first", {role_for("group:ops", Role::operator_), role_for("group:ops", Role::viewer)});
  EXPECT_EQ(role_in(lowered, "alice"), Role::viewer);
  EXPECT_TRUE(ends_tokens(lowered, raised, "alice"));
  EXPECT_FALSE(ends_logins(lowered, team, "alice"));
  EXPECT_FALSE(ends_tokens(lowered, team, "bob"));
}

TEST_F(TeamRights, removing_a_group_ends_the_work_of_a_member_who_keeps_her_role) {
  const AccessTable table = with({role_for("alice", Role::admin), removal_of("group:ops")});
  EXPECT_EQ(role_in(table, "alice"), Role::admin);
  EXPECT_TRUE(ends_tokens(table, team, "alice")) << "a rule of the group may have allowed it";
}

TEST_F(TeamRights, a_group_that_is_added_again_has_no_members) {
  EXPECT_EQ(role_in(with({removal_of("group:ops"), sso_row("group:ops", Role::admin)}), "alice"), Role::none);
}

TEST_F(TeamRights, only_another_claim_value_empties_a_group) {
  const auto valued = [this](const std::string& value) {
    return with({[&](AccessTable& table) { return table.set_claim_value("group:ops", value, team_day); }});
  };
  EXPECT_EQ(role_in(valued("ops"), "alice"), Role::operator_);
  EXPECT_EQ(role_in(valued("Ops"), "alice"), Role::none);
  EXPECT_TRUE(ends_tokens(valued("Ops"), team, "alice"));
}

TEST_F(TeamRights, two_users_cannot_stand_for_one_name_at_the_provider) {
  AccessTable table = with({sso_row("eve", Role::viewer)});
  EXPECT_EQ(table.set_claim_value("eve", "Alice", team_day).error().code(), Errc::conflict);
  EXPECT_EQ(table.set_claim_value("bob", "robert", team_day).error().code(), Errc::invalid_params);
}

TEST_F(TeamRights, a_demotion_does_not_revive_a_revoked_login) {
  const Edit revocation = [](AccessTable& table) { return table.revoke_subject("alice", team_day); };
  const Edit demotion = role_for("group:ops", Role::viewer);
  EXPECT_TRUE(ends_logins(with({revocation, demotion}), team, "alice"));
  EXPECT_TRUE(ends_logins(with({demotion, revocation}), team, "alice"));
  EXPECT_FALSE(ends_logins(with({revocation, demotion}), with({revocation}), "alice"));
}

TEST_F(TeamRights, ending_single_sign_on_ends_logins_and_memberships_and_spares_local_users) {
  const AccessTable table = with({[](AccessTable& next) { return next.end_sso_logins(team_day); }});
  EXPECT_TRUE(ends_logins(table, team, "alice"));
  EXPECT_TRUE(ends_tokens(table, team, "alice"));
  EXPECT_EQ(role_in(table, "alice"), Role::none);
  EXPECT_FALSE(ends_tokens(table, team, "bob"));
}

TEST_F(TeamRights, a_lost_device_goes_alone_and_its_key_cannot_be_registered_again) {
  AccessTable table = with({loss_of_laptop()});
  EXPECT_EQ(table.find_user("bob")->keys, std::vector{phone_key});
  ASSERT_EQ(table.find_user("bob")->devices.size(), 1U);
  EXPECT_EQ(table.find_user("bob")->devices[0].name, "phone");
  EXPECT_TRUE(ends_tokens(table, team, "bob"));
  EXPECT_FALSE(table.add_key("bob", laptop_key));
}

TEST_F(TeamRights, a_removed_key_that_an_earlier_release_has_brought_back_goes_with_the_next_change) {
  AccessTable table = with({loss_of_laptop()});
  table.find_user("bob")->keys.push_back(laptop_key);
  EXPECT_EQ(after(table, "first", {unrelated_change()}).find_user_of_key(laptop_key), nullptr);
}

TEST_F(TeamRights, sso_users_and_groups_get_no_keys) {
  AccessTable table = team;
  for (const char* name : {"alice", "group:ops"}) {
    EXPECT_EQ(table.add_key(name, std::string(32, 'x')).error().code(), Errc::conflict);
    EXPECT_EQ(table.add_api_key(name, {"0123456789ab", "hash", {}}).error().code(), Errc::conflict);
  }
}

TEST_F(TeamRights, a_user_has_their_own_rules_and_then_those_of_their_groups) {
  const AccessTable table =
      with({rule_for("group:ops", "r1"), rule_for("group:root", "r2"), rule_for("alice", "r3")});
  std::string rules;
  for (const Rule* rule : table.rules_of(*table.find_user("alice")))
    rules += rule->id + '/' + rule->group + ' ';
  EXPECT_EQ(rules, "r3/ r1/group:ops ");
}

TEST_F(TeamRights, groups_are_stored_apart_and_all_users_are_rows_that_release_1_3_accepts) {
  const AccessTable table =
      with({rule_for("group:ops", "r1"), login_of(person("alice", {})), loss_of_laptop()});
  const Secret text = table.serialise();
  EXPECT_EQ(AccessTable::parse(text.reveal())->serialise().reveal(), text.reveal());
  const Value stored = json::parse(text.reveal()).value();
  EXPECT_EQ(stored["format"], Value(1));
  EXPECT_EQ(stored["groups"].size(), 2U);
  ASSERT_EQ(stored["users"].size(), 2U);
  for (const Value& user : stored["users"].as_array()) {
    EXPECT_TRUE(is_user_name(user["name"].as_string()));
    EXPECT_NE(role_of(user["role"].as_string()), Role::none);
    EXPECT_TRUE(user["keys"].is_array() && user["api_keys"].is_array());
  }
  EXPECT_EQ(role_in(table, "alice"), Role::none);
  EXPECT_EQ(stored["users"][1]["keys"].size(), 0U) << "so she cannot log in at such a node";
}

TEST_F(TeamRights, a_block_alone_counts_as_a_use_of_single_sign_on) {
  const AccessTable without_groups =
      with({removal_of("group:ops"), removal_of("group:root"), removal_of("alice")});
  EXPECT_TRUE(without_groups.uses_sso());
  EXPECT_FALSE(rewritten_by_1_3(without_groups).uses_sso());
}

TEST_F(TeamRights, blocks_outlast_the_removals_of_local_users) {
  AccessTable table = with({removal_of("alice")});
  for (std::size_t i = 0; i < AccessTable::max_remembered; ++i)
    table.removed_users.push_back({std::to_string(i), team_day});
  table.drop_expired(team_day);
  EXPECT_EQ(table.removed_users.size(), AccessTable::max_remembered);
  EXPECT_EQ(verdict(table, person("alice", {"ops"})), "refused: blocked");
}

TEST_F(TeamRights, a_group_that_this_release_cannot_read_gives_no_role) {
  Value stored = json::parse(team.serialise().reveal()).value();
  stored.set("groups", Value::array({Value(stored["groups"][0]).set("role", "auditor")}));
  const AccessTable table = AccessTable::parse(json::dump(stored)).value();
  EXPECT_TRUE(unreadable_rows_text(table).starts_with("group:ops gives no access"));
  EXPECT_TRUE(table.is_locked_out("alice") || role_in(table, "alice") < Role::operator_);
}

}  // namespace
}  // namespace p2p::test_team
