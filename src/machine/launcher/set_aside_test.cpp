#include "launcher/set_aside.hpp"

#include <fstream>

#include <gmock/gmock.h>

#include "launcher/account_files.hpp"
#include "launcher/written_files.hpp"

namespace p2p::launcher {
namespace {

namespace fs = std::filesystem;

class SetAside : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string name = fs::temp_directory_path() / "p2p-set-aside-XXXXXX";
    ASSERT_NE(::mkdtemp(name.data()), nullptr);
    root = name;
    working = root / "shop";
    place = root / "aside/shop";
  }
  void TearDown() override { fs::remove_all(root); }

  void put(const std::string& path, std::size_t bytes = 1) const {
    fs::create_directories((working / path).parent_path());
    std::ofstream(working / path) << std::string(bytes, 'x');
  }
  void unpack() const {
    fs::remove_all(working);
    const std::int64_t began = begin_unpacking(working);
    for (const char* path : {"service.toml", "main.py", "static/page"}) put(path);
    end_unpacking(working, began);
  }
  std::vector<FileSet> discard(std::uint64_t max_bytes = max_set_aside_bytes) const {
    const Outcome<void> done = set_aside(working, place, {.max_bytes = max_bytes});
    EXPECT_TRUE(done) << done.error();
    return list_sets(place);
  }

  fs::path root, working, place;
};

TEST_F(SetAside, AFileThatIsWrittenRightAfterUnpackingCounts) {
  for (std::uint64_t round = 1; round <= 20; ++round) {
    unpack();
    put("static/page");
    const std::vector<FileSet> sets = discard();
    ASSERT_EQ(sets.back().number, round);
    EXPECT_EQ(sets.back().names, "static/page");
    EXPECT_FALSE(fs::exists(sets.back().files / "main.py"));
  }
}

TEST_F(SetAside, CachesAndTheFilesOfToolsLeaveNoTrace) {
  unpack();
  for (const char* path : {"lib/__pycache__/a", "node_modules/.cache/b", "app.pid"}) put(path);
  EXPECT_TRUE(discard().empty());
  (void)begin_unpacking(working);
  put("build/lib/a.py");
  EXPECT_TRUE(discard().empty());
  EXPECT_FALSE(fs::exists(place.parent_path()));
}

TEST_F(SetAside, ACrashLoopDoesNotDisplaceTheLargestSet) {
  std::vector<FileSet> sets;
  for (std::size_t round = 0; round <= max_sets; ++round) {
    unpack();
    put(round == 0 ? "real.db" : "empty.db", round == 0 ? 100'000 : 0);
    sets = discard();
  }
  ASSERT_EQ(sets.size(), max_sets);
  EXPECT_EQ(sets.front().names, "real.db");
  EXPECT_EQ(sets.back().dropped, "the earlier set 2 (empty.db)");
  EXPECT_FALSE(fs::exists(place / "2"));
}

TEST_F(SetAside, AFileBeyondTheBoundIsReportedEvenIfNothingElseIsKept) {
  unpack();
  put("huge", std::size_t{2} << 20);
  const std::vector<FileSet> sets = discard(std::size_t{1} << 20);
  ASSERT_EQ(sets.size(), 1U);
  EXPECT_EQ(sets[0].dropped, "huge (too large for 1 MiB)");
  EXPECT_TRUE(fs::is_empty(sets[0].files));
}

TEST_F(SetAside, AFolderWithoutAStampIsJudgedByItsSettingsFile) {
  for (const char* path : {"service.toml", "main.py", "db.sqlite3"}) put(path);
  const fs::file_time_type unpacked = fs::last_write_time(working / "service.toml");
  fs::last_write_time(working / "main.py", unpacked - std::chrono::milliseconds(10));
  fs::last_write_time(working / "db.sqlite3", unpacked + std::chrono::seconds(1));
  EXPECT_EQ(discard().at(0).names, "db.sqlite3");
}

TEST_F(SetAside, AFailureKeepsTheFilesForTheNextAttempt) {
  unpack();
  put("line\nbreak");
  std::ofstream(place.parent_path()) << "in the way";
  EXPECT_FALSE(set_aside(working, place));
  fs::remove(place.parent_path());
  EXPECT_EQ(discard().at(0).names, "line?break");
}

TEST(AccountFiles, ARequestToReadNamesNoPath) {
  EXPECT_EQ(parse_read_request("read 8001 shop\n"), (Request{Verb::data, 8001, "shop"}));
  for (const char* line : {"read \n", "read 8001 ../shop\n", "read 8001 shop lines\n", "read 8001 shop"})
    EXPECT_FALSE(parse_read_request(line)) << line;
  EXPECT_EQ(parse_folder_name("my-shop@8001"), (Request{Verb::data, 8001, "my-shop"}));
  for (const char* name : {"shop", "@8001", "..@8001", "shop@08001", "shop@8001 a", "shop@70000"})
    EXPECT_FALSE(parse_folder_name(name)) << name;
}

}  // namespace
}  // namespace p2p::launcher
