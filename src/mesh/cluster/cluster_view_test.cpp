#include "cluster/cluster_view.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

ClusterMember member(std::string id, MemberStatus status, gossip::Tags tags = {}) {
  ClusterMember made;
  made.id = std::move(id);
  made.status = status;
  made.tags = std::move(tags);
  return made;
}

TEST(ClusterView, members_are_sorted_and_found_by_id) {
  const ClusterView view(
      {member("b", MemberStatus::dead), member("a", MemberStatus::alive), member("c", MemberStatus::alive)});
  EXPECT_EQ(view.members().front().id, "a");
  ASSERT_NE(view.find("b"), nullptr);
  EXPECT_EQ(view.find("b")->status, MemberStatus::dead);
  EXPECT_EQ(view.find("bb"), nullptr);
  EXPECT_EQ(view.find("d"), nullptr);
  EXPECT_EQ(view.count(MemberStatus::alive), 2U);
  EXPECT_EQ(view.count(MemberStatus::left), 0U);
}

TEST(ClusterView, the_tags_of_a_member_are_split_into_the_nodes_and_the_operators) {
  const ClusterMember worker =
      member("a", MemberStatus::alive, {{"role", "worker"}, {"deg", "loop"}, {"zone", "x"}});
  EXPECT_EQ(worker.role(), "worker");
  EXPECT_EQ(worker.degraded_reasons(), "loop");
  EXPECT_FALSE(worker.draining());
  EXPECT_EQ(worker.operator_tags(), (gossip::Tags{{"zone", "x"}}));
  EXPECT_TRUE(member("b", MemberStatus::alive, {{"drain", "1"}}).draining());
}

TEST(ClusterView, tags_that_the_node_sets_are_reserved) {
  for (const std::string_view key :
       {"role", "ver", "scheme", "svc", "cat", "deg", "drain", "inst", "jwt_keys"})
    EXPECT_TRUE(is_reserved_tag(key)) << key;
  for (const std::string_view key : {"zone", "disk", "", "roles"}) EXPECT_FALSE(is_reserved_tag(key)) << key;
}

TEST(ClusterView, each_member_is_compared_with_its_earlier_entry) {
  const auto alive = [](const char* id) { return member(id, MemberStatus::alive); };
  const ClusterView before({alive("a"), alive("c"), alive("d"), alive("f")});
  std::string pairs;
  ClusterView({alive("b"), alive("d"), alive("f"), alive("g")})
      .compare_with(before, [&](const ClusterMember* old, const ClusterMember& now) {
        pairs += (old != nullptr ? old->id : "-") + now.id + ' ';
      });
  EXPECT_EQ(pairs, "-b dd ff -g ");
}

TEST(ClusterView, changing_a_tag_leaves_copies_unchanged) {
  const MemberTags original{{"role", "worker"}, {"zone", "x"}};
  MemberTags copy = original;
  copy.set("role", "coordinator");
  copy.set("@hub", "1");
  EXPECT_EQ(original.value("role"), "worker");
  EXPECT_FALSE(original.contains("@hub"));
  EXPECT_EQ(copy.value("role"), "coordinator");
  EXPECT_EQ(copy.value("zone"), "x");
  EXPECT_TRUE(copy.contains("@hub"));
  EXPECT_NE(copy, original);
}

}  // namespace
}  // namespace p2p
