#include "base/files/staged_file.hpp"

#include <cstdlib>
#include <iterator>

#include <gtest/gtest.h>
#include <sys/stat.h>

#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"

namespace p2p {
namespace {

class AtomicWrite : public testing::Test {
 protected:
  void SetUp() override {
    std::string name = std::filesystem::temp_directory_path() / "p2p-staged-XXXXXX";
    ASSERT_NE(::mkdtemp(name.data()), nullptr);
    folder = name;
    file = folder / "file";
  }
  void TearDown() override { std::filesystem::remove_all(folder); }

  [[nodiscard]] auto file_count() const {
    return std::distance(std::filesystem::directory_iterator(folder), {});
  }
  [[nodiscard]] struct stat facts() const {
    struct stat found{};
    EXPECT_EQ(::stat(file.c_str(), &found), 0);
    return found;
  }

  std::filesystem::path folder, file;
};

TEST_F(AtomicWrite, replaces_the_file_and_gives_only_the_owner_access) {
  ASSERT_TRUE(write_atomically(file, "the first content", {.mode = 0644}));
  ASSERT_TRUE(write_atomically(file, "second"));
  EXPECT_EQ(read_text(file), "second");
  EXPECT_EQ(facts().st_mode & 0777, 0600U);
  EXPECT_EQ(file_count(), 1);
}

TEST_F(AtomicWrite, sets_the_mode_whatever_the_umask_and_the_time) {
  const mode_t before = ::umask(077);
  const auto written =
      write_atomically(file, "text", {.mode = 0644, .is_durable = false, .modified = timespec{1'000, 0}});
  ::umask(before);
  ASSERT_TRUE(written);
  EXPECT_EQ(facts().st_mode & 0777, 0644U);
  EXPECT_EQ(facts().st_mtim.tv_sec, 1'000);
}

TEST_F(AtomicWrite, keeps_an_existing_file_if_it_may_not_replace_it) {
  ASSERT_TRUE(write_atomically(file, "first", {.may_replace = false}));
  const auto refused = write_atomically(file, "second", {.may_replace = false});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code(), Errc::conflict);
  EXPECT_EQ(read_text(file), "first");
  EXPECT_EQ(file_count(), 1);
}

TEST_F(AtomicWrite, a_failure_names_the_file_and_leaves_nothing_behind) {
  const auto no_folder = write_atomically(file / "inside", "text");
  ASSERT_FALSE(no_folder);
  EXPECT_EQ(no_folder.error().message(), file.native() + "/inside: open failed: No such file or directory");
  std::filesystem::create_directory(file);
  const auto is_folder = write_atomically(file, "text");
  ASSERT_FALSE(is_folder);
  EXPECT_EQ(is_folder.error().message(), file.native() + ": rename failed: Is a directory");
  EXPECT_EQ(file_count(), 1);
}

TEST_F(AtomicWrite, a_staged_file_that_is_not_published_changes_nothing) {
  ASSERT_TRUE(write_atomically(file, "old"));
  {
    const auto staged = StagedFile::create(file);
    ASSERT_TRUE(staged);
    ASSERT_TRUE(write_all(staged->descriptor(), "new", "file"));
    EXPECT_EQ(file_count(), 2);
  }
  EXPECT_EQ(read_text(file), "old");
  EXPECT_EQ(file_count(), 1);
}

}  // namespace
}  // namespace p2p
