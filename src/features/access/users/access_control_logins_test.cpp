// Logins with single sign-on, roles and devices on a cluster of three nodes, without a network or a provider.
#include "access/access_kit_test.hpp"
#include "access/users/user_texts.hpp"

namespace p2p {
namespace {

struct TeamLogins : testing::Test, test_access::Cluster {
  void SetUp() override {
    ASSERT_TRUE(add_user({{"name", "group:ops"}, {"role", "admin"}}));
    ASSERT_TRUE(log_in_with_sso("alice", {"ops"}, 'a') && log_in_with_sso("alice", {"ops"}, 'b'));
  }
  static std::string device_id(char key) { return login_key_id(user_keys(key).public_key()); }
};

TEST_F(TeamLogins, only_a_coordinator_accepts_the_key_and_every_node_its_token_until_the_login_ends) {
  EXPECT_EQ(sso_caller('a', "alice", "web2").error().code(), Errc::unavailable);
  EXPECT_FALSE(logs_in('a', "alice", "web2"));
  const WallTime ends = clock.wall() + SsoLogin::lifetime;
  // The client cannot lift the limit by calling its key a local one.
  const Result<CallerPtr> caller = node("web1").control->authenticate(assertion('a', "alice", "web1"));
  const TokenGrant grant = decide_grant(Value::object(), {.bearer = &caller}, {}, clock.wall()).value();
  const IssuedToken token = node("web1").authenticator->issue(grant, clock.wall()).value();
  const CallerPtr at_worker = node("web2").authenticator->authenticate(token.text, clock.wall()).value();
  EXPECT_EQ(at_worker->role, Role::admin);
  EXPECT_LE(at_worker->expires, ends);
  EXPECT_EQ(at_worker->credential.value().login_ends, std::chrono::floor<std::chrono::seconds>(ends));
  node("web1").clock.error = SsoLogin::lifetime;
  EXPECT_EQ(sso_caller('a', "alice").error().detail()["reason"], Value("login_expired"));
}

TEST_F(TeamLogins, a_key_logs_in_only_its_own_user) {
  ASSERT_TRUE(log_in_with_sso("eve", {"ops"}, 'e'));
  for (const char* name : {"alice", "group:ops", "nobody"}) EXPECT_FALSE(sso_caller('e', name)) << name;
}

TEST_F(TeamLogins, a_login_follows_the_role_of_its_group) {
  ASSERT_TRUE(set_role("group:ops", Role::viewer));
  EXPECT_EQ(sso_caller('a', "alice").value()->role, Role::viewer);
  ASSERT_TRUE(remove_user("group:ops"));
  EXPECT_FALSE(sso_caller('a', "alice"));
}

TEST_F(TeamLogins, one_device_is_removed_and_stays_so_after_a_restore) {
  const Backup backup = back_up();
  EXPECT_FALSE(revoke({{"id", device_id('a').substr(0, 8)}}))
      << "this would revoke a token that does not exist";
  ASSERT_TRUE(revoke({{"id", device_id('a')}}));
  restore(backup);
  settle();
  EXPECT_FALSE(sso_caller('a', "alice"));
  EXPECT_TRUE(sso_caller('b', "alice"));
  const UserRow alice = describe_users(*node("web1").control).users.at(0);
  ASSERT_EQ(alice.devices.size(), 1U);
  EXPECT_EQ(alice.devices[0].id, device_id('b'));
}

TEST_F(TeamLogins, the_last_administrator_is_not_demoted_from_another_machine) {
  const auto refused = run([](AccessControl& control, auto done) {
    control.set_user("group:ops", {.role = Role::viewer}, false, done);
  });
  EXPECT_EQ(refused.error().code(), Errc::conflict);
  EXPECT_EQ(sso_caller('a', "alice").value()->role, Role::admin);
}

TEST_F(TeamLogins, local_users_and_sso_users_do_not_mix) {
  EXPECT_EQ(add_user({{"name", "alice"}}).error().code(), Errc::conflict);
  EXPECT_EQ(add_user({{"name", "alice"}, {"api_key", true}}).error().code(), Errc::conflict);
  const Value invitation = add_user({{"name", "bob"}}).value()["claim"];
  EXPECT_EQ(add_user({{"name", "bob"}, {"sso", true}}).error().code(), Errc::conflict);
  ASSERT_TRUE(remove_user("bob") && log_in_with_sso("bob", {"ops"}, 'c'));
  EXPECT_FALSE(claim(invitation, 'd'));
}

}  // namespace
}  // namespace p2p
