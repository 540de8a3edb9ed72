#include "cache/result_seal.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

bool accepts(const ResultSeal& reader, const ResultSeal& writer) {
  return reader.is_valid(as_text(writer.seal("text")), "text");
}

TEST(ResultSeal, only_nodes_of_the_same_cluster_can_seal) {
  const ResultSeal one("secret"), same("secret"), other("another");
  EXPECT_TRUE(accepts(one, same));
  EXPECT_FALSE(accepts(one, other));
  EXPECT_FALSE(one.is_valid(as_text(one.seal("text")), "changed"));
  EXPECT_FALSE(one.is_valid("", "text"));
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
