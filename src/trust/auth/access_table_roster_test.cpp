#include <gtest/gtest.h>

#include "auth/access_table.hpp"

namespace p2p {
namespace {

class CoordinatorRoster : public testing::Test {
 protected:
  Result<void> add(const std::string& id) {
    table.begin_version("0123");
    return table.add_coordinator({"hub", "10.0.0.1:8001"}, id, "10.0.0.2:8001");
  }
  [[nodiscard]] std::string names() const {
    std::string text;
    for (const AccessTable::Coordinator& each : table.coordinators()) text += each.node_id + ' ';
    return text;
  }

  AccessTable table;
};

TEST_F(CoordinatorRoster, the_third_begins_a_group_which_admits_more_once_it_is_active) {
  ASSERT_TRUE(add("hub2"));
  EXPECT_FALSE(table.uses_etcd());
  ASSERT_TRUE(add("hub3"));
  const std::string group = table.roster.group;
  EXPECT_TRUE(table.uses_etcd());
  EXPECT_FALSE(add("hub4"));
  EXPECT_TRUE(add("hub3")) << "a request whose response was lost is repeated";
  table.roster.is_group_active = true;
  EXPECT_TRUE(add("hub4") && add("hub5"));
  EXPECT_FALSE(add("hub6"));
  EXPECT_EQ(names(), "hub hub2 hub3 hub4 hub5 ");
  EXPECT_EQ(table.roster.group, group);
}

TEST_F(CoordinatorRoster, growing_to_three_again_begins_another_group) {
  ASSERT_TRUE(add("hub2") && add("hub3"));
  table.roster.is_group_active = true;
  const std::string group = table.roster.group;
  ASSERT_TRUE(table.remove_node("hub3", {}));
  EXPECT_FALSE(table.uses_etcd());
  ASSERT_TRUE(add("hub3"));
  EXPECT_NE(table.roster.group, group);
  EXPECT_FALSE(table.roster.is_group_active);
}

TEST_F(CoordinatorRoster, an_election_keeps_all_members_and_a_recovery_removes_the_others) {
  ASSERT_TRUE(add("hub2") && add("hub3") && table.make_writer("hub3"));
  EXPECT_EQ(names(), "hub3 hub hub2 ");
  EXPECT_FALSE(table.make_writer("web"));
  ASSERT_TRUE(table.recover_with("hub3", {}));
  EXPECT_EQ(names(), "hub3 ");
  EXPECT_FALSE(table.uses_etcd());
  EXPECT_TRUE(table.node_epoch("hub") != 0 && table.node_epoch("hub2") != 0);
}

}  // namespace
}  // namespace p2p
