// Access tables that other releases have written.
#include "auth/unreadable_rows.hpp"

#include <gtest/gtest.h>

#include "auth/access_merge.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

std::string with_each_replaced(std::string text, std::string_view part, std::string_view instead) {
  for (auto at = text.find(part); at != std::string::npos; at = text.find(part, at + instead.size()))
    text.replace(at, part.size(), instead);
  return text;
}

/// Every member that release 1.3.0 writes, in its order.
std::string released_table() {
  const char* const text =
      R"({"format":1,"version":7,"users":[{"name":"eve","role":"viewer","created":1,"added":2,
    "keys":["KEY"],"api_keys":[{"id":"k1","secret_sha256":"HASH","added":3,"expires":9}],
    "rules":[{"action":"until:9:forward","nodes":["*"],"labels":[],"as":null,"ports":[80],"id":"r1","created":4,"by":"ann"},
             {"action":"run","nodes":[],"labels":["a=b"],"as":"shop","ports":[],"id":"r2","created":4,"by":"ann"}]}],
    "history":[{"writer":"-","version":1},{"writer":"w","version":7}],
    "removed_users":[{"name":"bob","created":1,"epoch":5}],"removed_api_keys":[{"id":"k0"}],"removed_rules":[{"id":"r0"}],
    "spent_tokens":[{"id":"j0","until":9,"uses_left":0,"revoked":true,"node_id":"n","epoch":5,"key":"KEY"}],
    "revoked_tokens":[{"id":"t0","until":9}],
    "revoked_subjects":[{"subject":"bob","issued_until":5,"until":9,"was_removed":true,"epoch":5000000000000000,"earlier_epochs":[5]}],
    "removed_nodes":[{"node_id":"old","at":5,"forgotten":false}],"token_keys":[{"key":"KEY","until":9}],"gossip_keys":["KEY"],
    "token_series":[{"id":"j1","until":9,"uses_left":3,"series":"abcdef","uses":1}],
    "coordinators":{"term":0,"serial":1,"members":[{"node_id":"c","address":"a:1","epoch":0}],"group":"w-1","group_active":false},
    "authority":{"serial":1,"certificates":"pem","rotating_since":0,"moved_keys":["KEY"]},
    "hubs":{"serial":1,"members":[{"node_id":"h","address":"a:2","port":2,"users":false,"epoch":0}]}})";
  const std::string keyed = with_each_replaced(Value::from_json(text).to_json(), "KEY", std::string(43, 'A'));
  return with_each_replaced(keyed, "HASH", hex(as_text(sha256("secret"))));
}

AccessTable released_table_with(std::string_view part, std::string_view instead) {
  const std::string text = with_each_replaced(released_table(), part, instead);
  AccessTable table = AccessTable::parse(text).value();
  EXPECT_EQ(table.serialise().reveal(), text);
  return table;
}

TEST(StoredAccess, a_released_table_is_read_whole_and_written_with_the_same_bytes) {
  const AccessTable table = AccessTable::parse(released_table()).value();
  EXPECT_EQ(unreadable_rows_text(table), "");
  EXPECT_EQ(table.serialise().reveal(), released_table());
}

TEST(StoredAccess, unknown_members_of_every_object_survive_a_merge_from_either_side) {
  const AccessTable plain = AccessTable::parse(released_table()).value();
  const AccessTable later = released_table_with("{", R"({"new":"%",)");
  EXPECT_EQ(unreadable_rows_text(later), "");
  for (const MergedTable& merged :
       {merge_tables(plain, later, "m", {}), merge_tables(later, plain, "m", {})}) {
    EXPECT_EQ(std::ranges::count(merged.table.serialise().reveal(), '%'),
              std::ranges::count(released_table(), '{'));
    EXPECT_TRUE(merged.notes.empty());
  }
}

TEST(StoredAccess, a_skipped_user_has_no_access_and_keeps_its_name) {
  AccessTable table = released_table_with(R"("viewer")", R"("viewer","min_level":999)");
  EXPECT_TRUE(table.users.empty());
  EXPECT_TRUE(table.is_revoked({"eve", "t1"}));
  EXPECT_FALSE(table.is_revoked({"ann", "t1"}));
  EXPECT_EQ(table.add_user({.name = "eve", .role = Role::admin}).error().code(), Errc::conflict);
  EXPECT_EQ(unreadable_rows_text(table),
            "the user eve has no access (it requires a later release (protocol level 999))");
}

TEST(StoredAccess, a_skipped_rule_leaves_the_others_and_is_not_merged_blindly) {
  const AccessTable table = released_table_with(R"("r1")", R"("r1","min_level":999)");
  EXPECT_EQ(table.users.at(0).rules.size(), 1U);
  EXPECT_TRUE(unreadable_rows_text(table).starts_with("the rule r1 of eve allows nothing"));
  EXPECT_FALSE(check_mergeable(AccessTable::parse(released_table()).value(), table));
  EXPECT_TRUE(check_mergeable(table, table));
  EXPECT_EQ(unreadable_rows(merge_tables(table, table, "m", {}).table), unreadable_rows(table));
}

TEST(StoredAccess, an_unreadable_revocation_denies_what_it_names_or_else_everything_of_its_kind) {
  struct Case {
    std::string list, member, name;
    bool (*denies)(const AccessTable&);
  };
  const auto of_token = [](const AccessTable& table) {
    return table.is_revoked({.subject = "eve", .id = "t1-whole", .rules = {"r1"}});
  };
  const auto of_join = [](const AccessTable& table) { return table.uses_left("j1") == 0; };
  const auto of_node = [](const AccessTable& table) { return table.is_removed("web", {}, 0); };
  const auto of_key = [](const AccessTable& table) {
    return table.find_user_of_api_key("k1", Secret("secret"), {}) == nullptr;
  };
  const std::vector<Case> cases{
      {"revoked_tokens", "id", "t1", of_token},   {"revoked_subjects", "subject", "eve", of_token},
      {"removed_users", "name", "eve", of_token}, {"removed_rules", "id", "r1", of_token},
      {"removed_api_keys", "id", "k1", of_key},   {"removed_nodes", "node_id", "web", of_node},
      {"spent_tokens", "id", "j1", of_join},      {"token_series", "id", "j1", of_join}};
  for (const Case& each : cases)
    for (const Value& name : {Value(each.name), Value(7), Value("other")}) {
      SCOPED_TRACE(each.list + name.to_json());
      const std::string list = each.list + "\":[";
      const AccessTable table =
          released_table_with(list, list + Value{{"min_level", 999}}.set(each.member, name).to_json() + ',');
      AccessTable diverged = AccessTable::parse(released_table()).value();
      add_removals(diverged, table);
      EXPECT_EQ(each.denies(table), name != Value("other"));
      EXPECT_EQ(each.denies(diverged), name != Value("other"));
      EXPECT_EQ(unreadable_rows(table).size(), 1U);
    }
}

TEST(StoredAccess, a_version_that_makes_a_revocation_unreadable_has_not_diverged) {
  const AccessTable before = AccessTable::parse(released_table()).value();
  for (const std::string row : {R"("id":"k0")", R"("id":"j0")", R"("id":"j1")", R"("id":"t0")",
                                R"("subject":"bob")", R"("node_id":"old")"}) {
    AccessTable after = released_table_with(row, row + R"(,"min_level":999)");
    after.history.back().version = ++after.version;
    EXPECT_TRUE(includes(after, before)) << row;
  }
}

TEST(StoredAccess, a_full_list_of_removals_with_a_skipped_row_stays_readable) {
  AccessTable table = released_table_with(R"("r0")", R"("r0","min_level":999)");
  table.removed_rules.assign(AccessTable::max_remembered - 1, {"earlier"});
  ASSERT_TRUE(table.remove_rule("r2"));
  table.drop_expired({});
  const Result<AccessTable> read = AccessTable::parse(table.serialise().reveal());
  ASSERT_TRUE(read);
  EXPECT_EQ(read->removed_rules.back().id, "r2");
  EXPECT_EQ(read->removed_rules.skipped.size(), 1U);
}

}  // namespace
}  // namespace p2p
