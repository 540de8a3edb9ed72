#include <cerrno>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/files/file_io.hpp"
#include "base/files/transient_error.hpp"
#include "state/state_dir.hpp"
#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

using namespace test_state;

Secret bytes(std::string_view text) { return Secret(std::string(text)); }

/// Writes `a/one` and `two`, and removes `three`.
std::vector<FileChange> three_changes() {
  std::vector<FileChange> changes;
  changes.push_back({"a/one", bytes("new")});
  changes.push_back({"three", std::nullopt});
  changes.push_back({"two", bytes("new")});
  return changes;
}

struct WriteTogether : testing::Test {
  TempFolder folder;
  StateDir state = std::move(*StateDir::open(folder / "state"));

  void SetUp() override {
    for (const char* name : {"a/one", "two", "three"}) ASSERT_TRUE(state.write(name, "old"));
  }
  /// "old", "new" or "mixed"
  [[nodiscard]] std::string found() const {
    const std::string one = content(folder / "state/a/one"), two = content(folder / "state/two"),
                      three = content(folder / "state/three");
    if (one != two || three != (one == "old" ? "old" : "")) return "mixed";
    return std::filesystem::exists(folder / "state/three") == (one == "old") ? one : "mixed";
  }
};

TEST_F(WriteTogether, makes_all_changes) {
  ASSERT_TRUE(state.write_together(three_changes()));
  EXPECT_EQ(found(), "new");
  EXPECT_EQ(*state.names_in("a"), std::vector<std::string>{"a/one"});
  EXPECT_FALSE(std::filesystem::exists(folder / "state/unfinished.json"));
  ASSERT_TRUE(state.write_together(three_changes())) << "what is to be removed may be gone already";
}

TEST_F(WriteTogether, a_file_that_cannot_be_written_changes_nothing_and_leaves_nothing) {
  for (const char* name : {"a/one", "two", "unfinished.json"}) {
    {
      const Blocked file(folder / "state" / name);
      ASSERT_FALSE(state.write_together(three_changes())) << name;
    }
    for (const char* left : {"a/.one.new", ".two.new", "unfinished.json"})
      EXPECT_FALSE(std::filesystem::exists(folder / "state" / left)) << name << ' ' << left;
    ASSERT_TRUE(StateDir::open(folder / "state"));
    EXPECT_EQ(found(), "old") << name;
  }
}

TEST_F(WriteTogether, what_a_crash_has_interrupted_is_finished_by_the_next_process) {
  put(folder / "state/unfinished.json",
      R"({"format":1,"changes":[{"name":"a/one","bytes":"bmV3"},{"name":"three"},{"name":"two","bytes":"bmV3"}]})");
  put(folder / "state/a/one", "new");
  ASSERT_TRUE(StateDir::open(folder / "state"));
  EXPECT_EQ(found(), "new");
}

TEST(SystemFailure, a_full_disk_and_an_exhausted_quota_have_the_same_words) {
  for (const int number : {ENOSPC, EDQUOT}) {
    errno = number;
    const std::string message = system_failure("file", "write").error().message();
    EXPECT_TRUE(message.starts_with("file: write failed: disk full (No space left on device)")) << message;
    errno = number;
    EXPECT_TRUE(is_full_disk(system_failure("file", "write").error()));
  }
  errno = EACCES;
  EXPECT_FALSE(is_full_disk(system_failure("No space left on device", "write").error()));
}

TEST_F(WriteTogether, changes_nothing_when_it_fails_before_the_first_change) {
  {
    const Blocked file(folder / "state/unfinished.json");
    EXPECT_FALSE(state.write_together(three_changes()));
  }
  auto changes = three_changes();
  changes.push_back({"../outside", bytes("x")});
  EXPECT_FALSE(state.write_together(changes));
  changes = three_changes();
  changes.push_back({"large", bytes(std::string(StateDir::max_file_bytes, 'x'))});
  EXPECT_EQ(state.write_together(changes).error().code(), Errc::too_large);
  ASSERT_TRUE(StateDir::open(folder / "state"));
  EXPECT_EQ(found(), "old");
}

TEST_F(WriteTogether, any_bytes_can_be_written) {
  const std::string all("\0\xff\n\"", 4);
  std::vector<FileChange> changes;
  changes.push_back({"bytes", bytes(all)});
  changes.push_back({"empty", bytes("")});
  ASSERT_TRUE(state.write_together(changes));
  EXPECT_EQ(content(folder / "state/bytes"), all);
  EXPECT_TRUE(std::filesystem::exists(folder / "state/empty"));
}

TEST_F(WriteTogether, damaged_notes_are_named_and_change_nothing) {
  for (const char* text :
       {"", "[]", "{}", R"({"format":1,"changes":[{}]})", R"({"format":1,"changes":[{"name":1}]})",
        R"({"format":1,"changes":[{"name":"two","bytes":"="}]})",
        R"({"format":1,"changes":[{"name":"two"},{"name":"two","bytes":null}]})"}) {
    put(folder / "state/unfinished.json", text);
    const auto finished = state.finish_changes();
    ASSERT_FALSE(finished) << text;
    EXPECT_NE(finished.error().message().find("unfinished.json: is damaged"), std::string::npos) << text;
    EXPECT_EQ(found(), "old");
  }
  put(folder / "state/unfinished.json", R"({"format":2})");
  EXPECT_NE(state.finish_changes().error().message().find("newer p2p_admin"), std::string::npos);
}

}  // namespace
}  // namespace p2p
