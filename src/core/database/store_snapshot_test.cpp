#include "database/store_snapshot.hpp"

#include <fstream>
#include <random>

#include <gtest/gtest.h>

#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

struct StoreSnapshotTest : testing::Test {
  test_state::TempFolder temporary;
  StateDir state = std::move(*StateDir::open(temporary / "state"));
  SystemClock clock;
  const std::filesystem::path file = state.path() / "stores/shop.db";

  /// Gives all rows this value, and returns the file.
  std::string commit(char digit) {
    StoreCommit all{.number = 2, .head = {digit}};
    for (const char* key : {"a", "b", "c"})
      all.rows.push_back({key, {digit}, '"' + std::string(5000, digit) + '"'});
    EXPECT_TRUE(
        StoreFolder(state, clock).rebuild("shop", [&](StoreDatabase& empty) { return empty.apply(all); }));
    return test_state::content(file);
  }
  /// The digits in all values, after the check at a start.
  std::string digits() {
    StoreFolder folder(state, clock);
    if (!check_or_fall_back(state, folder, "shop")) return "unusable";
    std::set<char> found;
    const StorePage page = folder.open("shop").value()->rows_after("").value();
    for (const StoreRow& row : page.rows) found.insert(row.value.begin() + 1, row.value.end() - 1);
    return {found.begin(), found.end()};
  }
};

TEST_F(StoreSnapshotTest, pages_of_different_commits_are_never_served) {
  commit('1');
  ASSERT_TRUE(write_store_snapshot(state, "shop"));
  const std::string second = commit('2'), third = commit('3');
  EXPECT_EQ(digits(), "3");
  EXPECT_FALSE(state.read(store_fallback_file("shop")));
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
  int fallbacks = 0;
  for (int round = 0; round < 10; ++round) {
    std::string torn;
    for (std::size_t at = 0; at < third.size(); at += 4096)
      torn += (random() % 2 == 0 ? second : third).substr(at, 4096);
    ASSERT_TRUE(state.write("stores/shop.db", torn));
    const std::string found = digits();
    ASSERT_EQ(found.size(), 1U) << found;
    if (found != "1") continue;
    ++fallbacks;
    EXPECT_TRUE(test_state::content(file.native() + ".damaged") == torn);
    EXPECT_TRUE(state.read(store_fallback_file("shop")));
  }
  EXPECT_GT(fallbacks, 0);
}

TEST_F(StoreSnapshotTest, a_damaged_database_and_a_damaged_snapshot_replace_nothing) {
  std::string bytes = commit('1');
  ASSERT_TRUE(write_store_snapshot(state, "shop"));
  bytes[bytes.rfind("1111")] = '7';
  ASSERT_TRUE(state.write("stores/shop.db", bytes));
  EXPECT_FALSE(write_store_snapshot(state, "shop"));
  std::filesystem::remove(file);
  EXPECT_EQ(digits(), "1");
  ASSERT_TRUE(state.write("stores/shop.db", "short") && state.write("stores/shop.snapshot", bytes));
  EXPECT_EQ(digits(), "unusable");
  EXPECT_EQ(test_state::content(file), "short");
}

/// Copies the folder as a power cut would leave it, after `count` commits that are only in the WAL.
struct LostCommitsTest : StoreSnapshotTest {
  StateDir after_cut = std::move(*StateDir::open(temporary / "cut"));
  const std::filesystem::path wal = after_cut.path() / "stores/shop.db-wal";

  void cut_power_after(std::uint64_t count, StoreDatabase::Sync sync) {
    commit('1');
    StoreFolder folder(state, clock);
    for (std::uint64_t number = 3; number < 3 + count; ++number) {
      ASSERT_TRUE(folder.open("shop").value()->apply(
          {.number = number, .rows = {{"n", "v", std::to_string(number)}}}, sync));
      std::ignore = folder.take_states();
    }
    ASSERT_TRUE(folder.sync_marks());
    ASSERT_TRUE(after_cut.directory("stores"));
    for (const std::string name : {"shop.db", "shop.db-wal", ".shop.confirmed"})
      if (const auto from = state.path() / "stores" / name; std::filesystem::exists(from))
        std::filesystem::copy_file(from, after_cut.path() / "stores" / name);
  }
  /// The notice after the next start; empty if there is none.
  std::string notice() {
    StoreFolder folder(after_cut, clock);
    EXPECT_TRUE(check_or_fall_back(after_cut, folder, "shop"));
    return std::string(after_cut.read(store_loss_file("shop")).value_or(Secret()).reveal());
  }
};

TEST_F(LostCommitsTest, an_intact_log_is_not_reported) {
  cut_power_after(5, StoreDatabase::Sync::now);
  EXPECT_EQ(notice(), "");
}

TEST_F(LostCommitsTest, a_missing_log_is_reported_once) {
  cut_power_after(5, StoreDatabase::Sync::now);
  std::filesystem::remove(wal);
  EXPECT_TRUE(notice().contains("ended at commit 2 instead of 7"));
  std::filesystem::remove(after_cut.path() / store_loss_file("shop"));
  EXPECT_EQ(notice(), "");
}

TEST_F(LostCommitsTest, the_loss_of_only_the_last_commit_is_reported) {
  cut_power_after(5, StoreDatabase::Sync::now);
  std::filesystem::resize_file(wal, std::filesystem::file_size(wal) - 1);
  EXPECT_TRUE(notice().contains("ended at commit 6 instead of 7"));
}

TEST_F(LostCommitsTest, commits_that_were_not_synced_may_be_lost) {
  cut_power_after(5, StoreDatabase::Sync::later);
  std::filesystem::remove(wal);
  EXPECT_EQ(notice(), "");
}

TEST_F(LostCommitsTest, a_replacement_by_an_earlier_commit_is_no_loss) {
  cut_power_after(5, StoreDatabase::Sync::now);
  ASSERT_TRUE(StoreFolder(after_cut, clock).rebuild("shop", [](StoreDatabase& empty) {
    return empty.apply({.number = 1});
  }));
  EXPECT_EQ(notice(), "");
}

TEST_F(LostCommitsTest, a_damaged_mark_reports_nothing) {
  cut_power_after(5, StoreDatabase::Sync::now);
  ASSERT_TRUE(std::ofstream(after_cut.path() / "stores/.shop.confirmed")
              << "00000000000000000907 00000000000000000007\n");
  EXPECT_EQ(notice(), "");
}

}  // namespace
}  // namespace p2p
