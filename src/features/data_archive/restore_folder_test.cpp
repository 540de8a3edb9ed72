#include "data_archive/restore_folder.hpp"

#include <set>

#include <fcntl.h>

#include "base/files/read_text.hpp"
#include "hosting/temp_folder_kit_test.hpp"
#include "launcher/data_folder.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

/// "a=old b/c=old "
std::string restored_files(const fs::path& folder) {
  std::set<std::string> files;
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(folder))
    if (const fs::path name = entry.path().lexically_relative(folder);
        entry.is_regular_file() && *name.begin() != launcher::restore_folder_name)
      files.insert(name.native() + '=' + read_text(entry.path()) + ' ');
  std::string text;
  for (const std::string& file : files) text += file;
  return text;
}

void put_version(const std::string& folder, const std::string& version) {
  fs::create_directories(folder + "/sub");
  for (const std::string& name : {std::string("both"), std::string("sub/file"), "only-" + version})
    std::ofstream(fs::path(folder) / name) << version;
}

std::string files_of_version(const std::string& version) {
  return "both=" + version + " only-" + version + '=' + version + " sub/file=" + version + ' ';
}

/// Returns whether it has run to its end.
bool restore_version(const std::string& data, const std::string& version,
                     std::function<bool()> may_rename = {}, bool was_running = true, bool is_good = true) {
  RestoreFolder folder = RestoreFolder::open(data).value();
  folder.before_rename = std::move(may_rename);
  EXPECT_TRUE(folder.begin());
  put_version(data + "/.p2p-restore/incoming", version);
  const bool is_exchanged = folder.exchange(was_running).has_value();
  return folder.settle() && folder.tidy() && is_exchanged && (!is_good || folder.note_proven());
}

TEST(RestoreFolder, a_stop_or_failure_at_any_step_leaves_the_old_or_the_new_data) {
  std::set<std::string> outcomes;
  for (const bool is_final : {true, false}) {
    bool is_complete = false;
    for (int step = 0; !is_complete; ++step) {
      const TempFolder data;
      put_version(data.path(), "1");
      ASSERT_TRUE(restore_version(data.path(), "2"));
      int renames = 0;
      is_complete =
          restore_version(data.path(), "3", [&] { return is_final ? renames++ < step : renames++ != step; });
      // The recovery is interrupted too, after each of its steps.
      for (int attempt = 0;; ++attempt) {
        ASSERT_LT(attempt, 20);
        RestoreFolder folder = RestoreFolder::open(data.path()).value();
        folder.before_rename = [count = 0]() mutable { return count++ == 0; };
        if (folder.settle() && folder.tidy()) break;
      }
      const bool is_new = read_text(data.path("both")) == "3";
      outcomes.insert(std::string(is_new ? "new" : "old") + (is_complete ? "" : " after a failure"));
      EXPECT_EQ(restored_files(data.path()), files_of_version(is_new ? "3" : "2")) << step;
      // A recovery deletes no former data.
      const bool has_both = fs::exists(data.path(".p2p-restore/replaced-1"));
      EXPECT_EQ(restored_files(data.path(has_both ? ".p2p-restore/replaced-1" : ".p2p-restore/former")),
                files_of_version(is_new ? "2" : "1"))
          << step;
      EXPECT_EQ(std::distance(fs::directory_iterator(data.path(".p2p-restore")), {}),
                has_both || is_complete ? 2 : 1)
          << step;
    }
  }
  EXPECT_EQ(outcomes, (std::set<std::string>{"new", "new after a failure", "old after a failure"}));
}

TEST(RestoreFolder, former_data_is_deleted_only_in_favour_of_data_that_has_started_and_still_runs) {
  const TempFolder data;
  const auto set_aside = [&](const std::string& name) {
    return read_text(data.path(".p2p-restore/" + name + "/both"));
  };
  put_version(data.path(), "1");
  ASSERT_TRUE(restore_version(data.path(), "2", {}, true, /*is_good=*/false));
  ASSERT_TRUE(restore_version(data.path(), "3"));
  ASSERT_TRUE(restore_version(data.path(), "4", {}, /*was_running=*/false));
  EXPECT_EQ(set_aside("former") + set_aside("replaced-1") + set_aside("replaced-2"), "123");
  ASSERT_TRUE(restore_version(data.path(), "5"));
  EXPECT_EQ(set_aside("former"), "4");
  EXPECT_FALSE(fs::exists(data.path(".p2p-restore/replaced-1")));
}

TEST(RestoreFolder, a_restore_into_an_empty_folder_leaves_nothing_but_the_data) {
  const TempFolder data;
  fs::create_directory(data.path("lost+found"));
  ASSERT_TRUE(restore_version(data.path(), "1"));
  EXPECT_FALSE(fs::exists(data.path(".p2p-restore")));
  EXPECT_TRUE(fs::exists(data.path("lost+found")));
}

TEST(RestoreFolder, an_archive_that_is_being_unpacked_is_no_data_yet) {
  const TempFolder data;
  put_version(data.path(".p2p-restore/incoming"), "1");
  EXPECT_EQ(launcher::has_files(data.path()), false);
}

TEST(RestoreFolder, it_does_not_work_behind_a_link) {
  const TempFolder data, outside;
  fs::create_directory_symlink(outside.path(), data.path(".p2p-restore"));
  EXPECT_FALSE(RestoreFolder::open(data.path()));
}

}  // namespace
}  // namespace p2p
