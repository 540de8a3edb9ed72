#include "access/tokens/token_keys.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

const Secret cluster_key("0123456789abcdef0123456789abcdef");
const Secret old_secret("tX3-vQ2mZ9tLw4RbN8sYc3HdJ6gFp1Ua5eTo0iBqVnM"),
    new_secret("pK8_wE5nY1uMx7ScO2rZd4IfK9hGq3Vb6fUp0jCrWoN");

ClusterMember node_with(const Secret& secret, const Secret* previous = nullptr) {
  KeyRing keys = std::move(*KeyRing::from_secret(secret));
  if (previous != nullptr) EXPECT_TRUE(keys.add_previous_secret(*previous));
  ClusterMember member;
  member.tags.set(token_keys_tag, token_key_marks(keys, cluster_key));
  return member;
}

TEST(TokenKeys, nodes_with_another_secret_refuse_each_other) {
  EXPECT_FALSE(refuse_tokens(node_with(old_secret), node_with(old_secret)));
  EXPECT_TRUE(refuse_tokens(node_with(old_secret), node_with(new_secret)));
  EXPECT_FALSE(refuse_tokens(node_with(old_secret), ClusterMember())) << "an earlier version says nothing";
}

TEST(TokenKeys, each_step_of_replacing_a_secret_fits_the_one_before) {
  const ClusterMember steps[] = {node_with(old_secret), node_with(old_secret, &new_secret),
                                 node_with(new_secret, &old_secret), node_with(new_secret)};
  for (std::size_t i = 1; i < std::size(steps); ++i) EXPECT_FALSE(refuse_tokens(steps[i - 1], steps[i])) << i;
  EXPECT_TRUE(refuse_tokens(steps[0], steps[2])) << "the first step was left out";
}

TEST(TokenKeys, the_tag_depends_on_the_clusters_key_and_shows_no_key_id) {
  const KeyRing keys = std::move(*KeyRing::from_secret(old_secret));
  const std::string marks = token_key_marks(keys, cluster_key);
  EXPECT_EQ(marks.size(), 8U);
  EXPECT_NE(marks, token_key_marks(keys, Secret("another key of a cluster, 32 byte")));
  EXPECT_FALSE(std::string(keys.signing().kid()).contains(marks));
}

}  // namespace
}  // namespace p2p
