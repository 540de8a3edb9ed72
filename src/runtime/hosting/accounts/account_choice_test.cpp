#include "hosting/accounts/account_choice.hpp"

#include <gtest/gtest.h>

#include "base/files/transient_error.hpp"
#include "hosting/settings/service_toml.hpp"

namespace p2p {
namespace {

/// For a launcher that is unusable, off, away and ready: O is the service's own account, N the node's, - a refusal.
std::string accounts_chosen(Isolation asked, const AccountPolicy& policy, AccountFacts facts = {}) {
  using enum LauncherState;
  std::string letters;
  for (const LauncherState state : {unusable, off, away, ready}) {
    facts.launcher = state;
    if (const auto choice = choose_account(asked, policy, facts)) {
      letters += choice->is_own ? 'O' : 'N';
      EXPECT_EQ(choice->why_shared.empty(),
                choice->is_own || asked == Isolation::shared || asked == Isolation::unstated);
    } else {
      letters += '-';
    }
  }
  return letters;
}

TEST(AccountChoice, the_node_lends_its_account_only_where_that_was_allowed) {
  EXPECT_EQ(accounts_chosen(Isolation::shared, {.allow_shared_account = false}), "NNNN");
  EXPECT_EQ(accounts_chosen(Isolation::automatic, {.allow_shared_account = false}), "NN-O");
  EXPECT_EQ(accounts_chosen(Isolation::account, {.allow_shared_account = false}), "---O");
  EXPECT_EQ(accounts_chosen(Isolation::account, {.allow_shared_account = true}), "NN-O");
}

TEST(AccountChoice, a_packaged_node_lends_its_account_only_to_a_service_that_asks_for_it) {
  const AccountPolicy policy{.allow_shared_account = true, .is_packaged = true};
  EXPECT_EQ(accounts_chosen(Isolation::shared, policy), "NNNN");
  for (const Isolation asked : {Isolation::unstated, Isolation::automatic, Isolation::account})
    EXPECT_EQ(accounts_chosen(asked, policy), "---O");
  EXPECT_EQ(accounts_chosen(Isolation::unstated, {}), "NNNN");
}

TEST(AccountChoice, an_inherited_version_is_treated_as_before_unless_an_owner_has_deployed_the_service) {
  const AccountPolicy policy{.allow_shared_account = false, .is_packaged = true};
  EXPECT_EQ(accounts_chosen(Isolation::unstated, policy, {.is_inherited = true}), "NNNN");
  EXPECT_EQ(accounts_chosen(Isolation::automatic, policy, {.is_inherited = true}), "NN-O");
  EXPECT_EQ(accounts_chosen(Isolation::account, policy, {.is_inherited = true}), "---O");
  EXPECT_EQ(accounts_chosen(Isolation::unstated, policy, {.requirement = "o", .is_inherited = true}), "---O");
}

TEST(AccountChoice, require_account_outranks_everything_else) {
  const AccountPolicy policy{.require_account = true, .allow_shared_account = true};
  EXPECT_EQ(accounts_chosen(Isolation::shared, policy), "----");
  EXPECT_EQ(accounts_chosen(Isolation::unstated, policy), "---O");
  EXPECT_EQ(accounts_chosen(Isolation::automatic, policy), "---O");
  EXPECT_EQ(accounts_chosen(Isolation::account, policy), "---O");
}

TEST(AccountChoice, a_service_that_had_its_account_neither_falls_back_nor_uses_stale_data) {
  EXPECT_EQ(accounts_chosen(Isolation::automatic, {}, {.record = "r"}), "---O");
  EXPECT_EQ(accounts_chosen(Isolation::account, {}, {.record = "r"}), "---O");
  EXPECT_EQ(accounts_chosen(Isolation::unstated, {}, {.record = "r"}), "---O");
}

TEST(AccountChoice, data_returns_to_the_node_account_unless_an_owner_may_have_written_it) {
  AccountFacts facts{.launcher = LauncherState::ready, .record = "r", .stale_data = "d"};
  EXPECT_EQ(accounts_chosen(Isolation::shared, {}, facts), "---N");
  EXPECT_TRUE(choose_account(Isolation::shared, {}, facts).value().returns_data);
  facts.is_inherited = true;
  EXPECT_TRUE(choose_account(Isolation::unstated, {.is_packaged = true}, facts).value().returns_data);
  facts.requirement = "o";
  EXPECT_EQ(accounts_chosen(Isolation::shared, {}, facts), "----");
  facts.stale_data.clear();
  EXPECT_FALSE(choose_account(Isolation::shared, {}, facts).value().returns_data);
}

TEST(AccountChoice, a_launcher_that_is_away_is_waited_for) {
  const auto choice = choose_account(Isolation::automatic, {}, {.launcher = LauncherState::away});
  ASSERT_FALSE(choice);
  EXPECT_TRUE(names_transient_error(choice.error().message));
}

TEST(AccountChoice, keys_that_would_defeat_the_account_are_refused_with_their_line) {
  for (const std::string key : {"role = 'admin'", "start = 'manual'", "env = ['REDIS_URL']"}) {
    EXPECT_TRUE(read_service_toml("a", "isolation = 'process'\n" + key));
    ServiceSettings unstated = read_service_toml("a", key).value();
    EXPECT_FALSE(settle_on_own_account(unstated)) << key;
    for (const std::string first : {"isolation = 'auto'\n", "isolation = 'account'\n"}) {
      const auto read = read_service_toml("a", first + key);
      ASSERT_FALSE(read) << key;
      EXPECT_EQ(read.error().line, 2);
    }
  }
  EXPECT_FALSE(read_service_toml("a", "isolation = 'process'\nlimits.tasks = 9"));
  EXPECT_EQ(read_service_toml("a", "limits.tasks = 9").value().process.limits.tasks, 9);
}

}  // namespace
}  // namespace p2p
