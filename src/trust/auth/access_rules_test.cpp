// Rules in the access table: their removal, and merges.
#include <chrono>
#include <random>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "auth/access_merge.hpp"
#include "base/json/json.hpp"

namespace p2p {
namespace {

constexpr WallTime rules_day{std::chrono::seconds(1'766'000'000)};

AccessTable table_with_eve() {
  AccessTable table;
  table.token_keys = {{std::string(32, 'k'), {}}};
  table.gossip_keys = {std::string(32, 'g')};
  table.begin_version("first");
  EXPECT_TRUE(table.add_user({.name = "eve", .role = Role::viewer, .created = rules_day}));
  return table;
}

Rule logs_rule(const std::string& id) {
  return {.id = id, .action = "logs", .nodes = {"*"}, .created_by = "ann"};
}

std::set<std::string> rule_ids(const AccessTable& table) {
  std::set<std::string> ids;
  for (const User& user : AccessTable::parse(table.serialise().reveal()).value().users)
    for (const Rule& rule : user.rules) ids.insert(rule.id);
  return ids;
}

TEST(AccessRules, removing_one_revokes_the_work_that_names_it_but_not_the_token) {
  AccessTable table = table_with_eve();
  ASSERT_TRUE(table.add_rule("eve", logs_rule("a")));
  const TokenOrigin work{.subject = "eve", .id = "token", .rules = {"a"}};
  EXPECT_FALSE(table.is_revoked(work));
  ASSERT_TRUE(table.remove_rule("a"));
  EXPECT_TRUE(table.is_revoked(TokenOrigin::read(work.to_value()).value_or(TokenOrigin())));
  EXPECT_FALSE(table.is_revoked({.subject = "eve", .id = "token"}));
}

TEST(AccessRules, a_new_user_of_the_same_name_inherits_none_not_even_by_a_merge) {
  AccessTable before = table_with_eve();
  ASSERT_TRUE(before.add_rule("eve", logs_rule("a")));
  AccessTable after = before;
  after.begin_version("second");
  ASSERT_TRUE(after.remove_user("eve", rules_day));
  ASSERT_TRUE(after.add_user({.name = "eve", .role = Role::viewer, .created = rules_day}));
  EXPECT_NE(after.users.at(0).id(), before.users.at(0).id());
  before.begin_version("restored");
  EXPECT_TRUE(rule_ids(merge_tables(before, after, "merger", rules_day).table).empty());
  EXPECT_TRUE(rule_ids(merge_tables(after, before, "merger", rules_day).table).empty());
}

TEST(AccessRules, a_merge_keeps_every_rule_that_no_table_has_removed) {
  for (unsigned seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(seed);
    std::minstd_rand random(seed);
    std::set<std::string> expected;
    const auto changed = [&](AccessTable table, const std::string& writer) {
      for (int step = 0; step < 6; ++step) {
        table.begin_version(writer);
        const std::vector<Rule>& rules = table.users.at(0).rules;
        const bool removes = !rules.empty() && random() % 3 == 0;
        const std::string id = removes ? rules.at(random() % rules.size()).id : writer + std::to_string(step);
        EXPECT_TRUE(removes ? table.remove_rule(id) : table.add_rule("eve", logs_rule(id)));
        removes ? (void)expected.erase(id) : (void)expected.insert(id);
      }
      return table;
    };
    const AccessTable backup = changed(table_with_eve(), "first");
    const AccessTable lost = changed(backup, "lost"), restored = changed(backup, "restored");
    const AccessTable merged = merge_tables(restored, lost, "merger", rules_day).table;
    EXPECT_EQ(rule_ids(merged), expected);
    EXPECT_TRUE(includes(merged, lost) && includes(merged, restored));
    AccessTable of_worker = restored;
    add_removals(of_worker, lost);
    for (const std::string& id : rule_ids(of_worker))
      EXPECT_TRUE(expected.contains(id) && !id.starts_with("lost"));
  }
}

TEST(AccessRules, an_expiry_is_stored_as_an_unknown_action_and_a_merge_keeps_the_earlier_one) {
  AccessTable permanent = table_with_eve();
  Rule rule = logs_rule("a");
  ASSERT_TRUE(permanent.add_rule("eve", rule));
  AccessTable limited = permanent;
  rule.expires = rules_day;
  ASSERT_TRUE(limited.add_rule("eve", rule));
  const Value stored = json::parse(limited.serialise().reveal()).value();
  ASSERT_EQ(stored["users"][0]["rules"].size(), 1U);
  EXPECT_EQ(Rule{.action = stored["users"][0]["rules"][0]["action"].as_string()}.kind(), std::nullopt);
  limited = AccessTable::parse(limited.serialise().reveal()).value();
  EXPECT_TRUE(limited.users.at(0).rules.at(0).is_like(rule));
  for (const MergedTable& merged : {merge_tables(permanent, limited, "merger", rules_day),
                                    merge_tables(limited, permanent, "merger", rules_day)})
    EXPECT_EQ(merged.table.users.at(0).rules.at(0).expires, rules_day);
}

}  // namespace
}  // namespace p2p
