#include "access/table/access_store.hpp"

#include <gtest/gtest.h>

#include "state/cluster_keys.hpp"
#include "state/network_files.hpp"
#include "state/state_test_kit.hpp"
#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

AccessTable first_table() {
  AccessTable table;
  table.version = 1;
  table.token_keys = {{std::string(32, 't'), {}}};
  table.gossip_keys = {std::string(32, 'g')};
  return table;
}

using test_state::TempFolder;

struct AccessStoreTest : testing::Test {
  TempFolder coordinator_folder, worker_folder;
  ManualClock clock;
  SystemRandom random;
  StateDir coordinator_state = std::move(*StateDir::open(coordinator_folder / "state"));
  StateDir worker_state = std::move(*StateDir::open(worker_folder / "state"));
  const ClusterCa ca = std::move(*ClusterCa::create(std::string(32, 'a'), clock.wall()));

  std::unique_ptr<AccessStore> open(const StateDir& state, const ClusterCa* signing) {
    auto store = AccessStore::open(state, ca.certificate(), signing, clock, random);
    EXPECT_TRUE(store) << store.error().message();
    return store ? *std::move(store) : nullptr;
  }
  void SetUp() override {
    const auto document = AccessStore::sign(ca, first_table());
    ASSERT_TRUE(document);
    for (const StateDir* state : {&coordinator_state, &worker_state})
      ASSERT_TRUE(state->write(access_file, document->reveal()));
  }
};

TEST_F(AccessStoreTest, a_change_of_the_coordinator_is_taken_over_by_others_and_survives_a_restart) {
  const auto coordinator = open(coordinator_state, &ca), worker = open(worker_state, nullptr);
  ASSERT_TRUE(coordinator->change([](AccessTable& table) {
    table.gossip_keys = {std::string(32, 'n'), std::string(32, 'g')};
    return table.add_user({.name = "eve", .role = Role::viewer});
  }));
  EXPECT_EQ(coordinator->table()->version, 2U);
  EXPECT_EQ(worker->accept(coordinator->document()), true);
  EXPECT_EQ(worker->accept(coordinator->document()), false) << "known already";
  const auto restarted = open(worker_state, nullptr);
  EXPECT_NE(restarted->table()->find_user("eve"), nullptr);
  const auto keys = read_gossip_keys(worker_state);
  ASSERT_TRUE(keys);
  EXPECT_EQ(keys->front().reveal(), std::string(32, 'n')) << "the next start of gossip uses them";
}

TEST_F(AccessStoreTest, an_edit_that_fails_changes_nothing) {
  const auto store = open(coordinator_state, &ca);
  EXPECT_FALSE(store->change([](AccessTable& table) {
    EXPECT_TRUE(table.add_user({.name = "eve", .role = Role::viewer}));
    return table.add_user({.name = "eve", .role = Role::viewer});
  }));
  EXPECT_EQ(store->table()->version, 1U);
  EXPECT_EQ(store->table()->find_user("eve"), nullptr);
}

TEST_F(AccessStoreTest, only_what_the_ca_has_signed_is_accepted) {
  const auto worker = open(worker_state, nullptr);
  const auto other_ca = ClusterCa::create(std::string(32, 'a'), clock.wall());
  ASSERT_TRUE(other_ca);
  AccessTable table = first_table();
  table.version = 9;
  const auto forged = AccessStore::sign(*other_ca, table), good = AccessStore::sign(ca, table);
  ASSERT_TRUE(forged && good);
  EXPECT_EQ(worker->accept(forged->reveal()).error().code(), Errc::unauthenticated);
  std::string changed(good->reveal());
  changed.replace(changed.find("\\\"version\\\":9"), 13, "\\\"version\\\":8");
  EXPECT_EQ(worker->accept(changed).error().code(), Errc::unauthenticated);
  EXPECT_FALSE(worker->accept("nothing"));
  EXPECT_FALSE(worker->change([](AccessTable&) { return Result<void>(); }))
      << "a worker has no key of the CA";
  EXPECT_EQ(worker->table()->version, 1U);
  EXPECT_EQ(worker->accept(good->reveal()), true);
}

TEST_F(AccessStoreTest, a_missing_or_damaged_file_is_named) {
  ASSERT_TRUE(worker_state.write(access_file, "{}"));
  const auto opened = AccessStore::open(worker_state, ca.certificate(), nullptr, clock, random);
  ASSERT_FALSE(opened);
  EXPECT_NE(opened.error().message().find("access.json: "), std::string::npos) << opened.error().message();
}

}  // namespace
}  // namespace p2p
