// What a restore must not undo: roles, memberships, removed devices and blocks. Each case merges in both directions.
#include <algorithm>

#include "auth/team_test_kit.hpp"

namespace p2p::test_team {
namespace {

struct TeamMerge : testing::Test {
  AccessTable backup = team_table();
  AccessTable lost, restored;

  /// `since_backup` is what the coordinator forgets when it is restored.
  void diverge(const std::vector<Edit>& since_backup,
               const std::vector<Edit>& since_restore = {unrelated_change()}) {
    lost = after(backup, "first", since_backup);
    restored = after(backup, "second", since_restore);
  }
  static AccessTable merge_of(const AccessTable& own, const AccessTable& other) {
    AccessTable table = merge_tables(own, other, "merger", team_day).table;
    EXPECT_TRUE(includes(table, own) && includes(table, other));
    table.drop_expired(team_day);
    return AccessTable::parse(table.serialise().reveal()).value();
  }
  [[nodiscard]] std::vector<AccessTable> merges() const {
    return {merge_of(restored, lost), merge_of(lost, restored)};
  }
  /// Also what a worker enforces until the coordinator has merged.
  [[nodiscard]] std::vector<AccessTable> enforced() const {
    std::vector<AccessTable> all = merges();
    add_removals(all.emplace_back(restored), lost);
    add_removals(all.emplace_back(lost), restored);
    return all;
  }
  /// Whether the merges, and a worker that follows `issuer`, refuse a token that was issued under that table.
  [[nodiscard]] bool end_tokens(const AccessTable& issuer, const std::string& name) const {
    std::vector<AccessTable> all = merges();
    add_removals(all.emplace_back(issuer), &issuer == &lost ? restored : lost);
    return std::ranges::all_of(all,
                               [&](const AccessTable& table) { return ends_tokens(table, issuer, name); });
  }
};

TEST_F(TeamMerge, a_demotion_stays_and_ends_the_tokens_of_the_restored_table) {
  diverge({role_for("bob", Role::viewer)});
  for (const AccessTable& table : enforced()) {
    EXPECT_EQ(role_in(table, "bob"), Role::viewer);
    EXPECT_TRUE(ends_tokens(table, restored, "bob"));
    EXPECT_EQ(table.find_user("bob")->keys.size(), 2U);
  }
}

TEST_F(TeamMerge, a_promotion_stays_but_a_worker_does_not_grant_it) {
  backup = after(backup, "first", {role_for("bob", Role::viewer)});
  diverge({role_for("bob", Role::admin), role_for("group:ops", Role::admin)});
  for (const AccessTable& table : merges()) {
    EXPECT_EQ(role_in(table, "bob"), Role::admin);
    EXPECT_EQ(role_in(table, "alice"), Role::admin);
    EXPECT_FALSE(ends_tokens(table, lost, "bob"));
  }
  add_removals(restored, lost);
  EXPECT_EQ(role_in(restored, "bob"), Role::viewer);
}

TEST_F(TeamMerge, of_two_changes_that_did_not_know_of_each_other_the_lower_role_stays) {
  diverge({role_for("bob", Role::admin)}, {role_for("bob", Role::operator_)});
  for (const AccessTable& table : enforced()) EXPECT_EQ(role_in(table, "bob"), Role::operator_);
  EXPECT_TRUE(end_tokens(lost, "bob"));
  EXPECT_EQ(merge_tables(restored, lost, "merger", team_day).notes,
            std::vector<std::string>{"bob was given two roles, and keeps the lower one, operator"});
}

TEST_F(TeamMerge, a_third_table_with_one_of_two_changes_does_not_reopen_the_decision) {
  diverge({role_for("bob", Role::admin)}, {role_for("bob", Role::viewer)});
  const AccessTable third = after(lost, "third", {unrelated_change()});
  for (const AccessTable& table : merges()) {
    EXPECT_EQ(role_in(merge_of(table, third), "bob"), Role::viewer);
    EXPECT_EQ(role_in(merge_of(third, table), "bob"), Role::viewer);
  }
}

TEST_F(TeamMerge, a_demotion_and_a_lost_device_survive_a_table_that_release_1_3_has_rewritten) {
  backup = after(backup, "first", {role_for("bob", Role::admin)});
  diverge({role_for("bob", Role::viewer), loss_of_laptop()});
  lost = rewritten_by_1_3(lost);
  for (const AccessTable& table : enforced()) {
    EXPECT_EQ(role_in(table, "bob"), Role::viewer);
    EXPECT_EQ(table.find_user("bob")->keys, std::vector{phone_key});
    EXPECT_TRUE(ends_tokens(table, restored, "bob"));
  }
}

TEST_F(TeamMerge, a_lost_device_stays_removed_and_a_new_one_is_kept) {
  const std::string tablet_key(32, 'n');
  diverge({loss_of_laptop()}, {[&](AccessTable& table) {
            return table.add_key("bob", tablet_key, {.name = "tablet", .added = team_day});
          }});
  for (const AccessTable& table : enforced()) {
    EXPECT_EQ(table.find_user_of_key(laptop_key), nullptr);
    EXPECT_TRUE(ends_tokens(table, restored, "bob"));
  }
  for (const AccessTable& table : merges()) {
    EXPECT_NE(table.find_user_of_key(tablet_key), nullptr);
    EXPECT_EQ(table.find_user("bob")->devices.size(), 2U);
  }
}

/// Such a worker takes the epoch from one table, and the role and keys from the other.
TEST_F(TeamMerge, tokens_that_a_worker_of_release_1_3_has_issued_before_the_merge_end) {
  for (const Edit& edit : {role_for("bob", Role::viewer), loss_of_laptop()}) {
    diverge({edit});
    for (const AccessTable& table : merges()) EXPECT_TRUE(ends_tokens(table, lost, "bob"));
  }
}

TEST_F(TeamMerge, a_user_stays_in_a_group_only_if_both_tables_agree) {
  diverge({login_of(person("alice", {"root"}))});
  for (const AccessTable& table : enforced()) {
    EXPECT_EQ(role_in(table, "alice"), Role::none);
    EXPECT_TRUE(ends_tokens(table, restored, "alice"));
    EXPECT_EQ(verdict(table, person("alice", {"root"})), "alice");
  }
  EXPECT_TRUE(end_tokens(lost, "alice"));
}

TEST_F(TeamMerge, a_change_of_a_group_reaches_a_member_whom_only_the_other_table_knows) {
  const Edit other_value = [](AccessTable& table) {
    return table.set_claim_value("group:root", "x", team_day);
  };
  const std::vector<std::pair<std::vector<Edit>, Role>> cases{
      {{role_for("group:root", Role::viewer)}, Role::viewer},
      {{removal_of("group:root")}, Role::none},
      {{removal_of("group:root"), sso_row("group:root", Role::admin)}, Role::none},
      {{other_value, role_for("group:root", Role::admin)}, Role::none}};
  for (const auto& [edits, role] : cases) {
    diverge(edits, {login_of(person("eve", {"root"}))});
    for (const AccessTable& table : enforced()) {
      if (table.find_user("eve") == nullptr) continue;  // a worker adds nobody
      EXPECT_EQ(role_in(table, "eve"), role);
      EXPECT_TRUE(ends_tokens(table, restored, "eve"));
    }
    EXPECT_NE(merge_of(lost, restored).find_user("eve"), nullptr);
  }
}

TEST_F(TeamMerge, the_later_claim_value_of_a_group_stays) {
  diverge({[](AccessTable& table) { return table.set_claim_value("group:root", "x", team_day); },
           role_for("group:root", Role::admin)});
  for (const AccessTable& table : merges())
    EXPECT_EQ(verdict(table, person("eve", {"root"})), "refused: no_access");
}

TEST_F(TeamMerge, a_login_that_a_demotion_has_kept_does_not_survive_a_revocation_in_the_other_table) {
  diverge({[](AccessTable& table) { return table.revoke_subject("alice", team_day); }},
          {role_for("group:ops", Role::viewer)});
  ASSERT_FALSE(ends_logins(restored, backup, "alice"));
  for (const AccessTable& table : enforced()) EXPECT_TRUE(ends_logins(table, backup, "alice"));
}

TEST_F(TeamMerge, a_block_ends_a_first_login_under_another_name_in_the_other_table) {
  diverge({login_of(person("eve", {"ops"})), removal_of("eve")}, {login_of(person("eve2", {"ops"}, "eve"))});
  for (const AccessTable& table : enforced()) {
    EXPECT_EQ(table.find_user("eve2"), nullptr);
    EXPECT_EQ(verdict(table, person("eve3", {"ops"}, "eve")), "refused: blocked");
  }
  EXPECT_TRUE(end_tokens(restored, "eve2"));
}

TEST_F(TeamMerge, a_user_who_was_admitted_again_stays) {
  diverge({removal_of("alice"), sso_row("alice", Role::viewer), login_of(person("alice", {}))});
  for (const AccessTable& table : merges()) EXPECT_EQ(verdict(table, person("alice", {})), "alice");
}

TEST_F(TeamMerge, a_removal_from_before_the_first_login_blocks_the_identity_that_the_other_table_knows) {
  backup = after(backup, "first", {sso_row("eve", Role::viewer)});
  diverge({removal_of("eve")}, {login_of(person("eve", {}))});
  for (const AccessTable& table : merges())
    EXPECT_EQ(verdict(table, person("eve2", {"ops"}, "eve")), "refused: blocked");
}

TEST_F(TeamMerge, one_identity_never_becomes_two_users) {
  backup = after(backup, "first", {sso_row("eve", Role::viewer)});
  diverge({login_of(person("eve2", {"ops"}, "eve"))}, {login_of(person("eve", {}))});
  for (const AccessTable& table : merges())
    EXPECT_EQ(std::ranges::count_if(table.users,
                                    [](const User& user) {
                                      return user.sso && user.sso->identity == person("eve", {}).identity;
                                    }),
              1);
}

TEST_F(TeamMerge, of_two_accounts_that_have_logged_in_as_one_user_only_one_stays) {
  backup = after(backup, "first", {sso_row("eve", Role::viewer)});
  diverge({login_of(person("eve", {}, "one"))}, {login_of(person("eve", {}, "two"))});
  const AccessTable table = merge_of(restored, lost);
  EXPECT_EQ(verdict(table, person("eve", {}, "two")), "eve");
  EXPECT_EQ(verdict(table, person("eve", {}, "one")), "refused: name_taken");
  EXPECT_TRUE(ends_logins(table, lost, "eve"));
}

}  // namespace
}  // namespace p2p::test_team
