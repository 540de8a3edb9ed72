// What the Inventory keeps of machines that it has dropped.
#include <gtest/gtest.h>

#include "inventory/inventory.hpp"

namespace p2p {
namespace {

struct DroppedMachine : testing::Test {
  const Labels web{{"pool", "web"}};
  const WallTime wall{std::chrono::days(20'000)};
  Instant now;
  std::uint64_t epoch = 0;
  Inventory inventory;

  DroppedMachine() {
    inventory.use_notary(
        {.is_genuine = [](auto, const auto&) { return true; }, .epoch_of = [this](auto) { return epoch; }});
    join(web);
    see(MemberStatus::alive);
    see(MemberStatus::dead);
  }

  void join(const Labels& values) {
    ASSERT_TRUE(inventory.enrol({.name = "edge", .is_ephemeral = true, .labels = {.values = values}}, wall));
  }
  void see(MemberStatus status) {
    ClusterMember member;
    member.id = "edge";
    member.tags = {{"inst", "1"}, {std::string(dial_out_tag), "1"}};
    member.status = status;
    inventory.observe(
        ClusterView({member}), [](const ClusterMember&) { return "system"; }, wall + now.time_since_epoch());
  }
  bool expires(bool lacks_hubs = false) {
    EXPECT_TRUE(inventory.expire_ephemeral(now, wall, lacks_hubs).empty());
    now += std::chrono::hours(1);
    return !inventory.expire_ephemeral(now, wall, lacks_hubs).empty();
  }
  Labels labels_after_return() {
    see(MemberStatus::alive);
    return inventory.labels_of(*inventory.find("edge"));
  }
};

TEST_F(DroppedMachine, does_not_expire_while_all_hubs_are_off) {
  EXPECT_FALSE(expires(true));
  EXPECT_TRUE(expires());
}

TEST_F(DroppedMachine, gets_its_labels_back_also_from_the_file) {
  ASSERT_TRUE(expires());
  EXPECT_EQ(inventory.labels_of(*inventory.find("edge")), Labels());
  ASSERT_TRUE(inventory.merge(inventory.changes(0), true));
  EXPECT_EQ(labels_after_return(), web);
  EXPECT_TRUE(inventory.retired().empty());
}

TEST_F(DroppedMachine, loses_its_labels_when_an_administrator_forgets_it) {
  ASSERT_TRUE(expires());
  inventory.drop("edge", Machine::State::forgotten, wall);
  EXPECT_EQ(labels_after_return(), Labels());
}

TEST_F(DroppedMachine, loses_its_labels_with_its_certificate) {
  ASSERT_TRUE(expires());
  ++epoch;
  EXPECT_EQ(labels_after_return(), Labels());
}

TEST_F(DroppedMachine, does_not_regain_labels_that_were_removed_after_a_backup) {
  ASSERT_TRUE(expires());
  const SignedLabels later{.serial = inventory.find("edge")->labels.serial + 2};
  see(MemberStatus::alive);
  ASSERT_TRUE(inventory.recover_labels("edge", later, wall));
  EXPECT_EQ(labels_after_return(), Labels());
}

TEST_F(DroppedMachine, stays_retired_and_passes_on_no_labels_when_another_takes_its_name) {
  ASSERT_TRUE(expires());
  EXPECT_EQ(inventory.retired().at(0)["reason"], Value("forgotten"));
  join({});
  EXPECT_EQ(labels_after_return(), Labels());
  ASSERT_TRUE(inventory.merge(inventory.changes(0), true));
  EXPECT_EQ(inventory.retired().at(0),
            (Value{{"node_id", "edge"}, {"reason", "replaced"}, {"retired_at", rfc3339(wall)}}));
}

}  // namespace
}  // namespace p2p
