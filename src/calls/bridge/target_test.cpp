#include "bridge/target.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using Kind = Target::Kind;

TEST(Target, every_kind_of_selector_is_parsed) {
  EXPECT_EQ(Target::parse("")->kind, Kind::any);
  EXPECT_EQ(Target::parse("auto")->kind, Kind::any);
  EXPECT_EQ(Target::parse("local")->kind, Kind::local);
  EXPECT_EQ(Target::parse("coordinator")->kind, Kind::role);
  EXPECT_EQ(Target::parse("worker")->name, "worker");
  EXPECT_EQ(Target::parse("role:worker")->kind, Kind::role);
  EXPECT_EQ(Target::parse("role:worker")->name, "worker");
  EXPECT_EQ(Target::parse("web-1")->kind, Kind::node);
  EXPECT_EQ(Target::parse("web-1")->name, "web-1");
  const Target tag = Target::parse("tag:disk=ssd").value();
  EXPECT_EQ(tag.kind, Kind::tag);
  EXPECT_EQ(tag.name, "disk");
  EXPECT_EQ(tag.value, "ssd");
  EXPECT_EQ(Target::parse("tag:gpu")->value, "");
  const Target plain = Target::parse("disk=ssd").value();
  EXPECT_EQ(plain.kind, Target::Kind::tag);
  EXPECT_EQ(std::string(plain.name) + ' ' + std::string(plain.value), "disk ssd");
}

TEST(Target, a_pattern_is_refused_with_a_hint_to_broadcast) {
  for (const std::string_view glob : {"web-*", "*", "web-?", "web-[12]", "role:*"}) {
    const auto target = Target::parse(glob);
    ASSERT_FALSE(target) << glob;
    EXPECT_EQ(target.error().code(), Errc::invalid_params);
    EXPECT_TRUE(target.error().message().ends_with("use a broadcast to call all nodes that match")) << glob;
  }
}

TEST(Target, an_invalid_selector_is_refused) {
  for (const std::string& invalid :
       {std::string("role:boss"), std::string("tag:"), std::string("tag:=x"), std::string("a b"),
        std::string("web/1"), std::string(129, 'n'), std::string("zone:1")}) {
    const auto target = Target::parse(invalid);
    ASSERT_FALSE(target) << invalid;
    EXPECT_EQ(target.error().code(), Errc::invalid_params) << invalid;
  }
}

TEST(Target, this_node_matches_its_id_its_role_and_local) {
  const LocalNode self{"node-1", "coordinator"};
  for (const std::string_view local : {"", "auto", "local", "node-1", "coordinator", "role:coordinator"})
    EXPECT_TRUE(runs_here(*Target::parse(local), self)) << local;
}

TEST(Target, this_node_matches_its_current_tags) {
  NodeTags tags;
  tags.set({{"disk", "ssd"}, {"gpu", ""}});
  const LocalNode self{"node-1", "coordinator", &tags};
  for (const std::string_view local : {"tag:disk=ssd", "tag:disk", "tag:gpu"})
    EXPECT_TRUE(runs_here(*Target::parse(local), self)) << local;
  for (const std::string_view remote : {"tag:disk=hdd", "tag:gpu=1", "tag:zone"})
    EXPECT_FALSE(runs_here(*Target::parse(remote), self)) << remote;
  tags.set({{"disk", "hdd"}});
  EXPECT_TRUE(runs_here(*Target::parse("tag:disk=hdd"), self));
  EXPECT_FALSE(runs_here(*Target::parse("tag:gpu"), self));
}

TEST(Target, another_id_or_role_does_not_match_this_node) {
  const LocalNode self{"node-1", "coordinator"};
  for (const std::string_view remote : {"node-2", "worker", "role:worker", "tag:disk=ssd"})
    EXPECT_FALSE(runs_here(*Target::parse(remote), self)) << remote;
  for (const std::string_view local : {"", "auto", "local", "node-1", "coordinator", "role:coordinator"})
    EXPECT_TRUE(runs_here(*Target::parse(local), self)) << local;
}

}  // namespace
}  // namespace p2p
