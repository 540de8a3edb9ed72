#include "fleet/table_file.hpp"

#include <gtest/gtest.h>

#include "fleet/fleet_kit_test.hpp"
#include "state/state_test_kit.hpp"
#include "testing/manual_clock.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using test_fleet::Letters;
using Versions = std::vector<std::uint64_t>;

Result<void> add_web(Letters& table) {
  table.entries += 'w';
  return {};
}

class TableFileTest : public testing::Test {
 protected:
  TableFile<Letters> open(TableSigner signer = {}) {
    return {state_,
            "letters.json",
            {.name = "letters", .prefix = "letters\n", .max_bytes = 1000},
            signer,
            "full"};
  }

  test_state::TempFolder folder_;
  StateDir state_ = StateDir::open(folder_.path() / "state").value();
};

TEST_F(TableFileTest, nodes_with_one_state_directory_see_each_others_changes) {
  auto one = open(), other = open();
  ASSERT_TRUE(one.change(&add_web));
  EXPECT_TRUE(other.refresh().value());
  EXPECT_FALSE(other.refresh().value());
  ASSERT_TRUE(other.change(&add_web));
  ASSERT_TRUE(one.change(&add_web)) << "without a refresh";
  EXPECT_EQ(one.table().entries.size(), 3U);
  EXPECT_EQ(one.table().version, 3U);
}

TEST_F(TableFileTest, a_queued_change_takes_effect_once_written_and_a_users_change_continues_from_it) {
  ManualClock clock;
  ManualExecutor loop{clock};
  auto store = open();
  store.writes().use(loop);
  std::string outcomes;
  const auto queue_change = [&] {
    store.change_later(
        &add_web, {}, [] {}, [&](const Result<void>& written) { outcomes += written ? '+' : '-'; });
  };
  const auto settle = [&] {
    loop.run_pool();
    loop.run_ready();
  };
  queue_change();
  EXPECT_EQ(store.table().entries, "");
  settle();
  EXPECT_EQ(store.table().entries, "w");
  queue_change();
  ASSERT_TRUE(store.change(&add_web));
  settle();
  EXPECT_EQ(store.table().entries, "www");
  queue_change();
  const test_state::Blocked full(folder_ / "state" / "letters.json");
  settle();
  EXPECT_EQ(store.table().entries, "www");
  EXPECT_EQ(outcomes, "++-");
}

TEST_F(TableFileTest, a_new_version_is_above_all_that_others_have) {
  auto store = open();
  ASSERT_TRUE(store.change(&add_web, Versions{7, 41, 3}));
  EXPECT_EQ(store.table().version, 42U);
}

TEST_F(TableFileTest, a_false_version_of_a_node_does_not_use_up_the_numbers) {
  auto store = open();
  ASSERT_TRUE(
      store.change(&add_web, Versions{41, ~std::uint64_t{0}, TableFile<Letters>::max_versions_ahead + 1}));
  EXPECT_EQ(store.table().version, 42U);
}

TEST_F(TableFileTest, takes_over_only_newer_tables) {
  auto store = open();
  ASSERT_TRUE(store.change(&add_web, Versions{9}));
  EXPECT_FALSE(store.accept(Letters{.version = 10}.serialise()).value());
  EXPECT_TRUE(store.accept(Letters{.version = 11}.serialise()).value());
  auto after_restart = open();
  EXPECT_TRUE(after_restart.refresh().value());
  EXPECT_EQ(after_restart.table().version, 11U);
}

TEST_F(TableFileTest, a_damaged_file_is_an_error_and_is_not_replaced) {
  ASSERT_TRUE(state_.write("letters.json", "{"));
  auto store = open();
  EXPECT_FALSE(store.refresh());
  EXPECT_FALSE(store.change(&add_web));
  EXPECT_EQ(state_.read("letters.json")->reveal(), "{");
}

TEST_F(TableFileTest, who_may_not_change_it_gets_an_error) {
  const std::string ca_certificate;
  auto store = open({.ca_certificate = &ca_certificate});
  EXPECT_EQ(store.change(&add_web).error().code(), Errc::unavailable);
}

}  // namespace
}  // namespace p2p
