#include <algorithm>
#include <cerrno>
#include <random>

#include <sys/syscall.h>

#include "base/threads/work_thread.hpp"
#include "database/store_databases.hpp"
#include "state/state_test_kit.hpp"

namespace {
/// They return an error number, or 0 to let SQLite's call pass.
std::function<int()> before_read, before_write, before_sync;

bool is_refused(const std::function<int()>& hook) {
  const int error = hook ? hook() : 0;
  if (error != 0) errno = error;
  return error != 0;
}
}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" [[gnu::visibility("default")]] int fdatasync(int fd) {
  return is_refused(before_sync) ? -1 : static_cast<int>(::syscall(SYS_fdatasync, fd));
}
extern "C" [[gnu::visibility("default")]] ssize_t pwrite64(int fd, const void* bytes, size_t size,
                                                           off64_t at) {
  return is_refused(before_write) ? -1 : ::syscall(SYS_pwrite64, fd, bytes, size, at);
}
extern "C" [[gnu::visibility("default")]] ssize_t pread64(int fd, void* bytes, size_t size, off64_t at) {
  return is_refused(before_read) ? -1 : ::syscall(SYS_pread64, fd, bytes, size, at);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)

namespace p2p {
namespace {

namespace fs = std::filesystem;
using namespace test_state;

/// With 0 bytes, it deletes the keys.
StoreCommit commit_of(std::uint64_t number, std::size_t first, std::size_t count, std::size_t bytes = 200) {
  StoreCommit commit{number, std::to_string(number)};
  for (std::size_t i = first; i < first + count; ++i)
    commit.rows.push_back(
        {std::to_string(1'000'000 + i), bytes == 0 ? "" : commit.head, '"' + std::string(bytes, 'x') + '"'});
  return commit;
}
auto applying(const StoreCommit& commit) {
  return [commit](StoreDatabase& database) { return database.apply(commit); };
}
std::vector<StoreRow> rows_of(StoreDatabase& database) {
  return database.rows_after("", {SIZE_MAX, SIZE_MAX}).value().rows;
}
std::string reason_of(const auto& result) {
  if (result) return "success";
  const Value& reason = result.error().detail()["reason"];
  return reason.is_string() ? reason.as_string() : result.error().message();
}

struct Database : testing::Test {
  void TearDown() override { before_read = before_write = before_sync = nullptr; }
  StoreDatabase& shop() {
    if (!fs::exists(file)) folder.rebuild("shop", applying({})).value();
    return *folder.open("shop").value();
  }

  TempFolder temp;
  TestClock clock;
  StateDir state = StateDir::open(temp / "state").value();
  StoreFolder folder{state, clock};
  std::string file = temp / "state/stores/shop.db", other = temp / "state/stores/other.db";
};

TEST_F(Database, a_commit_syncs_once_and_its_files_are_private) {
  ASSERT_TRUE(shop().apply(commit_of(1, 0, 1)));
  int syncs = 0;
  before_sync = [&] {
    ++syncs;
    return 0;
  };
  ASSERT_TRUE(shop().apply(commit_of(2, 0, 1), StoreDatabase::Sync::later));
  ASSERT_TRUE(shop().find("a"));
  EXPECT_EQ(syncs, 0);
  ASSERT_TRUE(shop().apply(commit_of(3, 0, 256)));
  EXPECT_EQ(syncs, 1);
  for (const char* suffix : {"", "-wal", "-shm"}) EXPECT_EQ(mode_of(file + suffix), 0600U);
}

TEST_F(Database, a_nearly_full_store_does_about_the_work_of_an_empty_one) {
  std::uint64_t number = 0;
  const auto measure = [&](std::size_t first) {
    const auto before = shop().work_done();
    for (std::size_t i = 0; i < 200; ++i) {
      EXPECT_TRUE(shop().apply(commit_of(++number, first + i, 1), StoreDatabase::Sync::later));
      EXPECT_TRUE(shop().visit("", true, [](const StoreRow&) { return false; }));
      EXPECT_EQ(shop().changes_after({number - 1}).value().rows.size(), 1U);
    }
    return std::pair(shop().work_done().first - before.first, shop().work_done().second - before.second);
  };
  const auto empty = measure(100'000);
  ASSERT_TRUE(shop().apply(commit_of(++number, 0, 5000, 0)));
  ASSERT_TRUE(shop().apply(commit_of(++number, 5000, 49'000, 600)));
  const auto full = measure(200'000);
  EXPECT_LT(full.first * 7, empty.first * 10);
  EXPECT_LT(full.second * 7, empty.second * 10);
  EXPECT_LT(fs::file_size(file + "-wal"), 6U << 20);
  ASSERT_TRUE(shop().apply({.number = ++number, .clears = true}));
  EXPECT_EQ(shop().state().value(), (StoreState{.number = number, .forgotten = number}));
  EXPECT_LT(fs::file_size(file) + fs::file_size(file + "-wal"), 100'000U);
}

TEST_F(Database, a_crash_at_any_write_leaves_all_of_a_commit_or_replacement_or_nothing) {
  ASSERT_TRUE(shop().apply(commit_of(1, 0, 30)));
  std::vector<std::pair<std::string, std::string>> crashes;
  before_write = before_sync = [&] {
    crashes.emplace_back(content(file), content(file + "-wal"));
    return 0;
  };
  ASSERT_TRUE(shop().apply(commit_of(2, 0, 30)));
  ASSERT_EQ(reason_of(folder.rebuild("shop", applying(commit_of(3, 0, 30)))), "success");
  TearDown();
  std::set<std::string> heads;
  for (const auto& [main, wal] : crashes) {
    put(other, main);
    put(other + "-wal", wal);
    StoreDatabase found = StoreDatabase::open(other).value();
    ASSERT_EQ(reason_of(found.check()), "success");
    EXPECT_EQ(std::ranges::count(rows_of(found), *heads.insert(found.state().value().head).first,
                                 &StoreRow::version),
              30);
  }
  EXPECT_EQ(heads.size(), 3U);
}

TEST_F(Database, a_full_disk_changes_nothing_and_a_failed_sync_has_an_unknown_outcome) {
  ASSERT_TRUE(shop().apply(commit_of(1, 0, 30)));
  const auto rows = rows_of(shop());
  for (const int error : {ENOSPC, EDQUOT}) {
    before_write = [error, left = 5]() mutable { return --left < 0 ? error : 0; };
    EXPECT_EQ(reason_of(shop().apply(commit_of(2, 0, 60))), "disk_full");
    EXPECT_EQ(rows_of(shop()), rows);
  }
  before_write = nullptr;
  before_sync = [] { return EIO; };
  EXPECT_EQ(reason_of(shop().apply(commit_of(2, 0, 60))), "outcome_unknown");
  before_sync = nullptr;
  EXPECT_EQ(shop().apply({.previous_head = "other", .clears = true}).error().code(), Errc::conflict);
  EXPECT_TRUE(shop().apply(commit_of(2, 0, 60)));
  EXPECT_TRUE(shop().check());
}

TEST_F(Database, a_truncated_file_is_damaged_and_is_kept_when_it_is_replaced) {
  ASSERT_TRUE(shop().apply(commit_of(1, 0, 100)));
  const std::string image = shop().serialize().value();
  for (const std::string& bad : {std::string(), image.substr(0, 50), image.substr(0, image.size() - 1),
                                 image.substr(0, image.size() - 4096), std::string(8192, 'x')}) {
    EXPECT_EQ(reason_of(StoreDatabase::deserialize(bad, "it")), "store_damaged");
    put(other, bad);
    EXPECT_EQ(reason_of(folder.open("other", IfMissing::empty)), "store_damaged");
    ASSERT_TRUE(folder.replace("other", shop()));
    EXPECT_EQ(content(other + ".damaged"), bad);
    EXPECT_EQ(rows_of(*folder.open("other").value()), rows_of(shop()));
    for (const char* suffix : {"", "-wal", "-shm"}) fs::remove(other + suffix);
  }
}

TEST_F(Database, a_page_that_cannot_be_read_gives_no_image) {
  ASSERT_TRUE(shop().apply(commit_of(1, 0, 300)));
  StoreDatabase reader = StoreDatabase::open(file).value();
  before_read = [left = 10]() mutable { return --left == 0 ? EIO : 0; };
  EXPECT_FALSE(reader.serialize());
  EXPECT_TRUE(reader.serialize());
}

TEST_F(Database, an_image_with_another_schema_or_wrong_content_is_refused) {
  ASSERT_TRUE(shop().apply(commit_of(1, 0, 3)));
  for (const std::string change :
       {"", "CREATE TRIGGER t AFTER UPDATE ON state BEGIN DELETE FROM entries; END",
        "DROP TABLE notes; CREATE VIEW notes AS SELECT 1 name, 2 text", "DELETE FROM state",
        "UPDATE state SET keys = 2", "UPDATE entries SET value = replace(value, '\"', '{')",
        "UPDATE entries SET key = CAST(key AS BLOB)"}) {
    put(other, shop().serialize().value());
    ASSERT_TRUE(Sqlite::open(other, "it").value()->script(change.c_str()));
    EXPECT_EQ(reason_of(StoreDatabase::deserialize(content(other), "it")),
              change.empty() ? "success" : "store_damaged")
        << change;
  }
}

TEST_F(Database, a_removed_file_is_noticed_and_its_wal_does_not_reach_the_next_one) {
  ASSERT_TRUE(shop().apply(commit_of(1, 0, 3)));
  StoreFolder second(state, clock);
  ASSERT_TRUE(second.open("shop"));
  fs::remove(file);
  EXPECT_EQ(folder.open("shop").error().code(), Errc::not_found);
  EXPECT_GT(fs::file_size(file + "-wal"), 0U);
  EXPECT_TRUE(rows_of(shop()).empty());
  ASSERT_TRUE(shop().apply(commit_of(1, 7, 1)));
  EXPECT_EQ(rows_of(*second.open("shop").value()), rows_of(shop()));
}

TEST_F(Database, marks_last_a_minute_and_their_number_is_bounded) {
  const auto marks = [&] { return shop().changes_after({}, {SIZE_MAX, SIZE_MAX}).value().rows.size(); };
  ASSERT_TRUE(shop().apply(commit_of(1, 0, StoreDatabase::min_marks + 5, 0)));
  clock.advance(StoreDatabase::time_marked);
  ASSERT_TRUE(shop().apply({2}));
  EXPECT_EQ(shop().state().value().forgotten, 0U);
  clock.advance(std::chrono::seconds(1));
  ASSERT_TRUE(shop().apply({3}));
  EXPECT_EQ(shop().state().value().forgotten, 1U);
  EXPECT_EQ(marks(), StoreDatabase::min_marks);
  ASSERT_TRUE(shop().apply(commit_of(4, 0, StoreDatabase::max_marks + 5, 0)));
  EXPECT_EQ(marks(), StoreDatabase::max_marks);
  EXPECT_EQ(shop().state().value().forgotten, 4U);
}

TEST_F(Database, pages_of_changes_lead_to_the_last_state_despite_writes_between_them) {
  for (unsigned seed = 0; seed < 30; ++seed) {
    std::mt19937 random(seed);
    StoreDatabase source = StoreDatabase::in_memory().value(), copy = StoreDatabase::in_memory().value();
    for (std::uint64_t number = 0; number < 50;) {
      StoreCommit all;
      StoreCursor cursor{copy.state().value().number};
      for (StorePage page{.is_last = false}; !page.is_last;) {
        ASSERT_TRUE(source.apply(commit_of(++number, random() % 20, random() % 8 + 1, random() % 3)));
        page = source.changes_after(cursor, {5, 1000}).value();
        cursor = {page.rows.back().number, page.rows.back().key};
        all.rows.insert(all.rows.end(), page.rows.begin(), page.rows.end());
        all.number = page.state.number;
        all.head = page.state.head;
      }
      ASSERT_TRUE(copy.apply(all));
      ASSERT_EQ(rows_of(copy), rows_of(source)) << seed;
      ASSERT_EQ(copy.state().value(), source.state().value()) << seed;
    }
  }
}

TEST_F(Database, work_runs_in_order_with_a_bounded_number_of_open_files) {
  const auto descriptors = [] {
    return static_cast<std::size_t>(std::distance(fs::directory_iterator("/proc/self/fd"), {}));
  };
  const std::size_t before = descriptors(), count = StoreFolder::max_open + 3;
  HandExecutor loop(clock);
  StoreDatabases databases(loop, state, std::make_unique<WorkThread>("stores"));
  for (std::size_t i = 0; i < count; ++i)
    databases.run_on_folder(
        [i](StoreFolder& all) { return all.rebuild("s" + std::to_string(i), applying(commit_of(1, 0, 1))); },
        [&, i](const Result<void>&) { EXPECT_EQ(databases.size_of_others("s0").keys, i); });
  ASSERT_TRUE(loop.run_until([&] { return databases.is_idle(); }));
  EXPECT_LE(descriptors(), before + 4 * StoreFolder::max_open);  // database, WAL, its index, and the mark
  StoreDatabases restarted(loop, state, std::make_unique<WorkThread>("stores"));
  ASSERT_TRUE(restarted.load());
  EXPECT_EQ(restarted.size_of_others("").keys, count);
}

}  // namespace
}  // namespace p2p
