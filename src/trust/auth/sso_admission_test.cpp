#include "auth/sso_admission.hpp"

#include "auth/team_test_kit.hpp"

namespace p2p::test_team {
namespace {

struct SsoAdmissions : testing::Test {
  AccessTable table = team_table();

  void apply(const std::vector<Edit>& edits) { table = after(table, "first", edits); }
  [[nodiscard]] std::string hint_for(const SsoIdentity& who) const {
    AccessTable trial = table;
    return admit_identity(trial, who, team_day).error().detail()["hint"].as_string();
  }
};

TEST_F(SsoAdmissions, nobody_has_access_by_default) {
  EXPECT_EQ(verdict(table, person("eve", {})), "refused: no_access");
  EXPECT_EQ(verdict(table, person("eve", {"sales", "group:ops", "bob", "alice"})), "refused: no_access");
  EXPECT_TRUE(hint_for(person("eve", {})).ends_with("p2p_admin user add eve --sso"));
}

TEST_F(SsoAdmissions, a_first_login_keeps_only_the_groups_that_the_cluster_names) {
  std::vector<std::string> groups{"root", "ops", "ops"};
  for (int i = 0; i < 200; ++i) groups.push_back("team-" + std::to_string(i));
  apply({login_of(person("eve", groups))});
  EXPECT_EQ(table.find_user("eve")->sso->groups, (std::vector<std::string>{"group:ops", "group:root"}));
  EXPECT_EQ(role_in(table, "eve"), Role::admin);
}

TEST_F(SsoAdmissions, a_group_matches_exactly_and_another_spelling_is_pointed_out) {
  for (const char* spelling : {"Ops", "/ops"}) {
    EXPECT_EQ(verdict(table, person("eve", {spelling})), "refused: no_access");
    EXPECT_TRUE(hint_for(person("eve", {spelling})).contains("user set group:ops --claim-value"));
  }
  apply({sso_row("group:dba", Role::viewer, "Data Base")});
  EXPECT_EQ(verdict(table, person("eve", {"Data Base"})), "eve");
  EXPECT_EQ(verdict(table, person("eve", {"dba"})), "refused: no_access");
}

TEST_F(SsoAdmissions, a_repeated_login_changes_nothing) {
  const Secret before = table.serialise();
  EXPECT_FALSE(admit_identity(table, person("alice", {"sales", "ops"}), team_day)->has_changed_table);
  EXPECT_EQ(table.serialise().reveal(), before.reveal());
}

TEST_F(SsoAdmissions, a_lost_group_ends_the_work_and_a_new_one_does_not) {
  const AccessTable first = table;
  apply({login_of(person("alice", {"ops", "root"}))});
  EXPECT_FALSE(ends_tokens(table, first, "alice"));
  apply({login_of(person("alice", {"root"}))});
  EXPECT_TRUE(ends_tokens(table, first, "alice"));
  EXPECT_FALSE(ends_logins(table, first, "alice"));
}

TEST_F(SsoAdmissions, a_user_who_has_lost_her_last_group_is_refused_and_the_table_changes) {
  const AccessTable before = table;
  const SsoAdmission admission = admit_identity(table, person("alice", {}), team_day).value();
  EXPECT_TRUE(admission.refusal && admission.has_changed_table);
  EXPECT_TRUE(ends_tokens(table, before, "alice"));
}

TEST_F(SsoAdmissions, a_known_identity_keeps_its_name_whatever_the_provider_calls_it) {
  EXPECT_EQ(verdict(table, person("bob", {"ops"}, "alice")), "alice");
  SsoIdentity unverified = person("alice", {"ops"});
  unverified.name = fail(Errc::forbidden, "not verified", Value{{"reason", "claims"}});
  EXPECT_EQ(verdict(table, unverified), "alice");
  unverified.identity = "another";
  EXPECT_EQ(verdict(table, unverified), "refused: claims");
}

TEST_F(SsoAdmissions, another_account_or_issuer_does_not_get_a_known_name) {
  EXPECT_EQ(verdict(table, person("alice", {"ops"}, "impostor")), "refused: name_taken");
  EXPECT_EQ(verdict(table, {identity_of("https://other.example.com", "alice"), "alice", {"ops"}}),
            "refused: name_taken");
  EXPECT_EQ(verdict(table, person("bob", {"ops"})), "refused: name_taken");
  EXPECT_TRUE(hint_for(person("bob", {"ops"})).contains("p2p_admin user rm bob"));
}

TEST_F(SsoAdmissions, a_user_who_was_added_before_the_first_login_is_not_added_again) {
  apply({sso_row("eve", Role::viewer, "o'eve+x@example.com")});
  EXPECT_EQ(verdict(table, person("eve", {"ops"})), "refused: name_taken");
  const std::size_t users = table.users.size();
  apply({login_of(person("o'eve+x@example.com", {}))});
  EXPECT_EQ(table.users.size(), users);
  EXPECT_FALSE(table.find_user("eve")->sso->identity.empty());
  EXPECT_EQ(verdict(table, person("o'eve+x@example.com", {}, "impostor")), "refused: name_taken");
}

TEST_F(SsoAdmissions, nobody_becomes_a_group_or_a_local_actor_by_choosing_a_name) {
  for (const char* name :
       {"group:ops", "group:new", "root", "cli", "bob via sudo", "a+b@example.com", "service:shop"})
    EXPECT_EQ(verdict(table, person(name, {"ops"})), "refused: name") << name;
  EXPECT_EQ(verdict(table, person("ops", {})), "refused: no_access");
}

TEST_F(SsoAdmissions, a_removed_user_is_blocked_by_identity_and_by_name_until_she_is_added_again) {
  apply({removal_of("alice")});
  EXPECT_EQ(blocked_users(table), std::vector<std::string>{"alice"});
  EXPECT_EQ(verdict(table, person("renamed", {"ops"}, "alice")), "refused: blocked");
  EXPECT_EQ(verdict(table, person("alice", {"ops"}, "new-account")), "refused: blocked");
  apply({sso_row("alice", Role::viewer)});
  EXPECT_EQ(verdict(table, person("alice", {"ops"})), "alice");
  EXPECT_TRUE(blocked_users(table).empty());
}

TEST_F(SsoAdmissions, the_name_of_a_removed_local_user_is_free) {
  apply({removal_of("bob")});
  EXPECT_TRUE(blocked_users(table).empty());
  EXPECT_EQ(verdict(table, person("bob", {"ops"})), "bob");
}

}  // namespace
}  // namespace p2p::test_team
