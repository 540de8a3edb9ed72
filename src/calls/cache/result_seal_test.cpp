#include "cache/result_seal.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

std::string encrypted(const ResultSeal& writer, const std::string& plain) {
  SystemRandom random;
  return writer.encrypt(plain, "key", random);
}

bool accepts(const ResultSeal& reader, const ResultSeal& writer) {
  const bool is_signed = reader.is_signed(as_text(writer.sign("text")), "text");
  EXPECT_EQ(reader.decrypt(encrypted(writer, "text"), "key") == "text", is_signed);
  return is_signed;
}

TEST(ResultSeal, a_value_shows_neither_its_text_nor_its_exact_size) {
  const ResultSeal seal("secret");
  EXPECT_FALSE(encrypted(seal, "Salary-5400").contains("Salary"));
  EXPECT_NE(encrypted(seal, "true"), encrypted(seal, "true"));
  EXPECT_EQ(encrypted(seal, "true").size(), encrypted(seal, "false").size());
  for (const std::size_t size : {0U, 1U, 255U, 256U, 257U, 100'000U})
    for (const char byte : {'\0', '\x80', 'x'})
      EXPECT_EQ(seal.decrypt(encrypted(seal, std::string(size, byte)), "key"), std::string(size, byte));
}

TEST(ResultSeal, a_changed_shortened_or_moved_value_is_refused) {
  const ResultSeal seal("secret");
  const std::string right = encrypted(seal, "text");
  EXPECT_FALSE(seal.decrypt(right, "another key"));
  for (std::size_t at = 0; at < right.size(); ++at) {
    std::string changed = right;
    changed[at] ^= 1;
    EXPECT_FALSE(seal.decrypt(changed, "key")) << at;
    EXPECT_FALSE(seal.decrypt(right.substr(0, at), "key")) << at;
  }
}

TEST(ResultSeal, names_need_the_key_of_the_cluster_and_outlast_a_change_of_gossip_keys) {
  ResultSeal one("secret");
  one.use_gossip_keys({"new"});
  EXPECT_EQ(one.name_of("alice"), ResultSeal("secret").name_of("alice"));
  EXPECT_NE(one.name_of("alice"), ResultSeal("another").name_of("alice"));
  EXPECT_NE(one.name_of("alice"), one.name_of("bob"));
}

TEST(ResultSeal, signs_like_release_1_5_0) {
  ResultSeal seal("secret");
  const std::string secret(as_text(hkdf_sha256("secret", "p2p redis")));
  EXPECT_EQ(seal.sign("text"), Hmac(secret)("text"));
  seal.use_gossip_keys({"key"});
  EXPECT_EQ(seal.sign("text"), Hmac(as_text(hkdf_sha256(secret + "key", "p2p redis gossip")))("text"));
}

TEST(ResultSeal, only_nodes_of_the_same_cluster_can_seal) {
  const ResultSeal one("secret"), same("secret"), other("another");
  EXPECT_TRUE(accepts(one, same));
  EXPECT_FALSE(accepts(one, other));
  EXPECT_FALSE(one.is_signed(as_text(one.sign("text")), "changed"));
  EXPECT_FALSE(one.is_signed("", "text"));
}

TEST(ResultSeal, a_removed_node_cannot_seal_after_the_change_of_keys) {
  ResultSeal stays("secret"), removed("secret");
  stays.use_gossip_keys({"old"});
  removed.use_gossip_keys({"old"});
  EXPECT_TRUE(accepts(stays, removed));
  stays.use_gossip_keys({"new"});
  EXPECT_FALSE(accepts(stays, removed));
  EXPECT_FALSE(accepts(removed, stays));
}

TEST(ResultSeal, nodes_understand_each_other_while_keys_change) {
  ResultSeal ahead("secret"), behind("secret");
  ahead.use_gossip_keys({"new", "old"});
  behind.use_gossip_keys({"old", "new"});
  EXPECT_TRUE(accepts(ahead, behind));
  EXPECT_TRUE(accepts(behind, ahead));
}

}  // namespace
}  // namespace p2p
