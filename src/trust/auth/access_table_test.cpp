#include "auth/access_table.hpp"

#include <gtest/gtest.h>

#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

constexpr WallTime today{1'766'000'000s};

AccessTable small_table() {
  AccessTable table;
  table.version = 6;
  table.begin_version("a-start");
  table.token_keys = {{std::string(32, 't'), {}}, {std::string(32, 'o'), today + 1h}};
  table.gossip_keys = {std::string(32, 'g')};
  EXPECT_TRUE(table.add_user({.name = "alice", .role = Role::admin, .created = today}));
  EXPECT_TRUE(table.add_user({.name = "eve@example.com", .role = Role::viewer, .created = today}));
  EXPECT_TRUE(table.add_key("alice", std::string(32, 'a')));
  return table;
}

std::string table_problem(const Result<void>& result) { return result ? "none" : result.error().message(); }

TEST(AccessTable, is_the_same_after_writing_and_reading) {
  AccessTable table = small_table();
  ASSERT_TRUE(table.add_api_key("eve@example.com", {"0123456789ab", std::string(64, 'f'), today + 24h}));
  ASSERT_TRUE(table.revoke_token("4fa1c07e", today + 1h));
  ASSERT_TRUE(table.revoke_subject("bob", today));
  ASSERT_TRUE(table.remove_node("web3", today));
  const Secret text = table.serialise();
  const auto read = AccessTable::parse(text.reveal());
  ASSERT_TRUE(read) << read.error().message();
  EXPECT_EQ(read->serialise().reveal(), text.reveal());
  EXPECT_EQ(read->version, 7U);
  EXPECT_EQ(read->find_user_of_key(std::string(32, 'a'))->name, "alice");
}

TEST(AccessTable, a_revoked_token_is_found_by_its_id_or_the_beginning_that_logs_show) {
  AccessTable table;
  ASSERT_TRUE(table.revoke_token("4fa1c07e", today + 1h));
  ASSERT_TRUE(table.revoke_token("4fa1c07e", today + 1h)) << "twice is no error";
  EXPECT_TRUE(table.is_revoked({"alice", "4fa1c07e99aa", today}));
  EXPECT_FALSE(table.is_revoked({"alice", "4fa1c07f99aa", today}));
  EXPECT_NE(table_problem(table.revoke_token("4fa1", today)), "none") << "too short: it would hit others";
  EXPECT_TRUE(table.is_revoked({"alice", "copy", today, 0, {"4fa1c07e99aa"}}))
      << "it was obtained with that one";
}

TEST(AccessTable, a_clock_that_jumps_ahead_drops_no_recent_revocation) {
  AccessTable table;
  for (std::size_t i = 0; i <= AccessTable::min_kept; ++i)
    ASSERT_TRUE(table.revoke_token(std::to_string(10'000'000 + i), today + 1h));
  table.drop_expired(today);
  EXPECT_TRUE(table.is_revoked({"alice", "10000000", today}));
  table.drop_expired(today + 8760h);
  EXPECT_FALSE(table.is_revoked({"alice", "10000000", today}));
  EXPECT_TRUE(table.is_revoked({"alice", "10000001", today}));
}

TEST(AccessTable, a_token_with_an_epoch_is_judged_without_its_time) {
  AccessTable table;
  ASSERT_TRUE(table.revoke_subject("alice", today));
  EXPECT_TRUE(table.is_revoked({"alice", "1", today + 1h, 0}));
  EXPECT_FALSE(table.is_revoked({"alice", "1", today - 1h, table.subject_epoch("alice")}));
}

TEST(AccessTable, removing_a_user_ends_its_tokens_and_not_later_ones) {
  AccessTable table = small_table();
  ASSERT_TRUE(table.remove_user("alice", today + 500ms));
  EXPECT_EQ(table.find_user("alice"), nullptr);
  EXPECT_EQ(table_problem(table.remove_user("alice", today)), "no user alice");
  EXPECT_TRUE(table.is_revoked({"alice", "1", today}));
  EXPECT_TRUE(table.is_revoked({"alice", "1", today + 1h}))
      << "the clock of the node that issued it is ahead";
  ASSERT_TRUE(table.add_user({.name = "alice", .role = Role::admin}));
  EXPECT_TRUE(table.is_revoked({"alice", "1", today}));
  EXPECT_FALSE(table.is_revoked({"alice", "1", today + 1s})) << "of the new user";
  EXPECT_FALSE(table.is_revoked({"eve@example.com", "1", today}));
}

TEST(AccessTable, a_removed_node_returns_with_a_later_certificate) {
  AccessTable table;
  ASSERT_TRUE(table.remove_node("web3", today));
  const std::uint64_t rejoined = table.node_epoch("web3");
  EXPECT_TRUE(table.is_removed("web3", today + 24h, 0)) << "whatever the clock said";
  EXPECT_TRUE(table.is_removed("web3", today + 24h, std::nullopt));
  EXPECT_FALSE(table.is_removed("web3", today - 24h, rejoined));
  EXPECT_FALSE(table.is_removed("web4", today - 24h, 0));
  ASSERT_TRUE(table.remove_node("web3", today - 1h));
  EXPECT_TRUE(table.is_removed("web3", today, rejoined));
}

TEST(AccessTable, a_removal_by_an_earlier_release_is_judged_by_its_time) {
  AccessTable table;
  table.removed_nodes.push_back({"web3", today, Epoch::from_time(today)});
  EXPECT_TRUE(table.is_removed("web3", today, std::nullopt));
  EXPECT_FALSE(table.is_removed("web3", today + 1s, std::nullopt));
  EXPECT_TRUE(table.is_removed("web3", today + 1s, 0))
      << "renewed by a coordinator that had lost the removal";
  EXPECT_FALSE(table.is_removed("web3", today - 24h, table.node_epoch("web3")));
}

TEST(AccessTable, users_have_a_valid_name_a_role_and_keys_of_their_own) {
  AccessTable table = small_table();
  for (const char* name : {"", "-x", "Eve", "a b", "a\n", "a/b"})
    EXPECT_TRUE(
        table_problem(table.add_user({.name = name, .role = Role::viewer})).starts_with("user name: "))
        << name;
  EXPECT_TRUE(table_problem(table.add_user({.name = "n", .role = Role::node})).starts_with("role: "));
  EXPECT_EQ(table_problem(table.add_user({.name = "alice", .role = Role::viewer})),
            "the user alice already exists");
  EXPECT_EQ(table_problem(table.add_key("eve@example.com", std::string(32, 'a'))),
            "public_key: this login key already belongs to a user; run 'p2p_admin login' again, which "
            "creates a new key");
  EXPECT_TRUE(table_problem(table.add_key("alice", "short")).starts_with("public_key: expected"));
}

TEST(AccessTable, an_api_key_is_accepted_until_it_expires) {
  AccessTable table = small_table();
  const std::string text = "p2pk1.0123456789ab." + std::string(43, 'x') + '.' + std::string(43, 'h');
  const auto key = ApiKeyText::parse(text);
  ASSERT_TRUE(key) << key.error().message();
  EXPECT_EQ(key->text().reveal(), text);
  EXPECT_EQ(key->ca_key_hash, std::string(43, 'h'));
  ASSERT_TRUE(table.add_api_key("alice", {key->id, hex(as_text(sha256(key->secret.reveal()))), today + 1h}));
  EXPECT_EQ(table.find_user_of_api_key(key->id, key->secret, today)->name, "alice");
  EXPECT_EQ(table.find_user_of_api_key(key->id, key->secret, today + 1h), nullptr);
  EXPECT_EQ(table.find_user_of_api_key(key->id, Secret("other"), today), nullptr);
  for (const std::size_t length : {19U, 62U, 63U, 105U})
    EXPECT_FALSE(ApiKeyText::parse(text.substr(0, length)));
  EXPECT_TRUE(table.remove_api_key(key->id, today));
  EXPECT_EQ(table.find_user_of_api_key(key->id, key->secret, today), nullptr);
  EXPECT_TRUE(table.is_revoked({"alice", "some-token", today})) << "it may have been issued for the key";
  EXPECT_EQ(table.remove_api_key(key->id, today).error().code(), Errc::not_found);
}

TEST(AccessTable, what_is_damaged_is_refused) {
  const std::string good(small_table().serialise().reveal());
  const auto without = [&](std::string_view part, std::string_view instead) {
    std::string text = good;
    const auto at = text.find(part);
    EXPECT_NE(at, std::string::npos) << part;
    return AccessTable::parse(text.replace(at, part.size(), instead));
  };
  EXPECT_TRUE(AccessTable::parse(good));
  EXPECT_FALSE(AccessTable::parse("{}"));
  EXPECT_FALSE(AccessTable::parse("nothing"));
  EXPECT_EQ(without("\"role\":\"admin\"", "\"role\":\"root\"").value().find_user("alice"), nullptr);
  EXPECT_FALSE(without("\"revoked_tokens\":[]", "\"revoked_tokens\":{}"));
  EXPECT_FALSE(without("\"version\":7", "\"version\":-1"));
  EXPECT_FALSE(without("\"gossip_keys\":[", "\"gossip_keys\":[1,"));
  EXPECT_NE(without("\"format\":1", "\"format\":2").error().message().find("newer version"),
            std::string::npos);
}

}  // namespace
}  // namespace p2p
