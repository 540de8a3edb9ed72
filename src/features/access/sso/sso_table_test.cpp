#include "access/sso/sso_table.hpp"

#include "access/sso/sso_documents.hpp"
#include "auth/team_test_kit.hpp"

namespace p2p::test_team {
namespace {

struct LoginTable : testing::Test {
  AccessTable access = after(team_table(), "first", {login_of(person("eve", {"ops"}))});
  SsoTable table;
  WallTime now = team_day;

  SsoLogin login(char key, const std::string& name = "alice") {
    const User& user = *access.find_user(name);
    now += std::chrono::seconds(1);
    return {std::string(32, key),     name,    user.id(), access.login_epoch(user), now,
            now + SsoLogin::lifetime, "laptop"};
  }
  std::vector<std::string> add(const SsoLogin& row, char replaced = 0) {
    return table.add_login(row, std::string(32, replaced), access, now);
  }
  [[nodiscard]] std::string keys() const {
    std::string all;
    for (const auto& [id, row] : table.logins) all += row.key.front();
    std::ranges::sort(all);
    return all;
  }
};

TEST_F(LoginTable, a_login_is_valid_for_twelve_hours_and_only_for_its_user) {
  const SsoLogin row = login('a');
  const User& alice = *access.find_user("alice");
  EXPECT_TRUE(row.is_valid(access, alice, now + std::chrono::seconds(12 * 3600 - 1)));
  EXPECT_FALSE(row.is_valid(access, alice, now + std::chrono::hours(12)));
  EXPECT_FALSE(row.is_valid(access, *access.find_user("eve"), now));
  EXPECT_FALSE(login('b', "bob").is_valid(access, *access.find_user("bob"), now)) << "a local user";
}

TEST_F(LoginTable, a_login_ends_with_its_user_its_device_or_a_revocation_but_not_with_a_demotion) {
  const SsoLogin row = login('a');
  const auto survives = [&](const std::vector<Edit>& edits) {
    const AccessTable later = after(access, "first", edits);
    return row.is_valid(later, *later.find_user("alice"), now);
  };
  const auto loss_of = [](char key) -> Edit {
    return [key](AccessTable& next) {
      return next.remove_login_key("alice", login_key_id(std::string(32, key)), team_day);
    };
  };
  EXPECT_TRUE(survives({role_for("group:ops", Role::viewer), loss_of('b')}));
  EXPECT_FALSE(survives({loss_of('a')}));
  EXPECT_FALSE(survives({[](AccessTable& next) { return next.revoke_subject("alice", team_day); }}));
  EXPECT_FALSE(survives({removal_of("alice"), sso_row("alice", Role::admin)}));
}

TEST_F(LoginTable, a_login_replaces_only_a_key_of_the_same_user) {
  add(login('a'));
  add(login('e', "eve"), 'a');
  EXPECT_EQ(keys(), "ae");
  add(login('b'), 'a');
  EXPECT_EQ(keys(), "be");
}

TEST_F(LoginTable, the_seventeenth_login_evicts_the_oldest_and_a_renewal_none) {
  add(login('A', "eve"));
  for (char key = 'a'; key <= 'p'; ++key) EXPECT_TRUE(add(login(key)).empty());
  EXPECT_TRUE(add(login('a')).empty());
  EXPECT_EQ(add(login('q')), std::vector{login_key_id(std::string(32, 'b'))});
  EXPECT_EQ(keys(), "Aacdefghijklmnopq");
}

TEST_F(LoginTable, expired_logins_of_all_users_go_with_the_next_one) {
  add(login('a'));
  add(login('e', "eve"));
  now += SsoLogin::lifetime;
  EXPECT_TRUE(add(login('b')).empty());
  EXPECT_EQ(keys(), "b");
}

TEST_F(LoginTable, the_client_secret_is_stored_but_not_shown) {
  table.providers[SsoTable::provider_name] = {
      .issuer = "https://id.example.com", .client_id = "p2p", .client_secret = "hunter2"};
  access = after(access, "first", {[](AccessTable& next) { return next.revoke_subject("alice", team_day); }});
  add(login('a'));
  const SsoTable read = from_stored<SsoTable>(json::parse(json::dump(to_stored(table))).value()).value();
  EXPECT_EQ(read.provider()->client_secret, "hunter2");
  ASSERT_EQ(read.logins.size(), 1U);
  EXPECT_TRUE(read.logins.begin()->second.is_valid(access, *access.find_user("alice"), now));
  EXPECT_FALSE(json::dump(to_response(SsoStatus{.provider = *read.provider()})).contains("hunter2"));
}

TEST(SsoSettingsTest, the_secret_never_goes_to_another_provider_or_client) {
  const SsoProvider old{.issuer = "https://id.example.com", .client_id = "p2p", .client_secret = "hunter2"};
  EXPECT_EQ(SsoSettings{.name_claim = "upn"}.applied_to(&old).value().client_secret, "hunter2");
  EXPECT_EQ(SsoSettings{.issuer = "https://other.example.com"}.applied_to(&old).value().client_secret, "");
  EXPECT_EQ(SsoSettings{.client_id = "other"}.applied_to(&old).value().client_secret, "");
  EXPECT_FALSE(SsoSettings{.client_id = "p2p"}.applied_to(nullptr));
}

}  // namespace
}  // namespace p2p::test_team
