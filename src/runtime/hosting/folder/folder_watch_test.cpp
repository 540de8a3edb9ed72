#include "hosting/folder/folder_watch.hpp"

#include <set>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "hosting/temp_folder_kit_test.hpp"
#include "testing/capture_log.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

class FolderWatchTest : public testing::Test {
 protected:
  FolderWatchTest() { fs::create_directory(folder.path("services")); }

  void watch() {
    FolderWatch::Hooks hooks;
    hooks.changed = [this](const std::string& name, bool list_soon) {
      events.insert(name + (list_soon ? " soon" : ""));
    };
    hooks.rescan_needed = [this] { events.insert("lost"); };
    watched = std::make_unique<FolderWatch>(loop, log, folder.path("services"), std::move(hooks));
    watched->watch_root();
  }
  /// Whether `event` arrives. inotify reports at once, so a few iterations of the loop show that none comes.
  bool came(const std::string& event) {
    const Instant end = clock.now() + std::chrono::seconds(30);
    while (!events.contains(event) && clock.now() < end) {
      loop.post_at(clock.now() + std::chrono::milliseconds(1), [this] { loop.stop(); });
      loop.run();
    }
    return events.contains(event);
  }
  void forget() {
    while (loop.poll() > 0) {
    }
    events.clear();
  }

  TempFolder folder;
  SystemClock clock;
  Loop loop{clock, nullptr};
  CaptureLog log;
  std::set<std::string> events;
  std::unique_ptr<FolderWatch> watched;
};

TEST_F(FolderWatchTest, reports_new_and_removed_folders_and_changed_files) {
  watch();
  folder.write("services/a/main.cpp", "one");
  EXPECT_TRUE(came("a soon"));
  EXPECT_FALSE(watched->watch_service("a", {""})) << "a new folder is watched from the event on";
  forget();
  folder.write("services/a/main.cpp", "two");
  EXPECT_TRUE(came("a"));
  forget();
  folder.write("services/a/a.so", "");
  EXPECT_TRUE(came("a soon"));
  forget();
  fs::remove_all(folder.path("services/a"));
  EXPECT_TRUE(came("a soon"));
}

TEST_F(FolderWatchTest, reports_changes_in_subfolders_once_they_are_watched) {
  folder.write("services/a/util/text.hpp", "one");
  watch();
  EXPECT_TRUE(watched->watch_service("a", {"", "util"}));
  EXPECT_FALSE(watched->watch_service("a", {"", "util"}));
  folder.write("services/a/util/text.hpp", "two");
  EXPECT_TRUE(came("a"));
}

TEST_F(FolderWatchTest, knows_which_files_are_open_for_writing) {
  folder.write("services/a/main.cpp", "one");
  watch();
  (void)watched->watch_service("a", {""});
  EXPECT_FALSE(watched->is_being_written("a"));
  const int file = ::open(folder.path("services/a/main.cpp").c_str(), O_WRONLY | O_CLOEXEC);
  ASSERT_EQ(::write(file, "half", 4), 4);
  EXPECT_TRUE(came("a"));
  EXPECT_TRUE(watched->is_being_written("a"));
  forget();
  ::close(file);
  EXPECT_TRUE(came("a"));
  EXPECT_FALSE(watched->is_being_written("a"));
}

TEST_F(FolderWatchTest, hard_links_and_log_files_do_not_count_as_being_written) {
  folder.write("services/a/main.cpp", "one");
  watch();
  (void)watched->watch_service("a", {""});
  fs::create_hard_link(folder.path("services/a/main.cpp"), folder.path("services/a/copy.cpp"));
  EXPECT_TRUE(came("a"));
  forget();
  const int file = ::open(folder.path("services/a/debug.log").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
  EXPECT_TRUE(came("a"));
  EXPECT_FALSE(watched->is_being_written("a"));
  ::close(file);
}

TEST_F(FolderWatchTest, reports_when_a_link_or_a_folder_above_leads_elsewhere) {
  folder.write("releases/1/services/a/main.cpp", "one");
  folder.write("releases/2/services/a/main.cpp", "two");
  fs::create_directory_symlink("releases/1", folder.path("one"));
  fs::create_directory_symlink(folder.path("one"), folder.path("current"));
  fs::remove(folder.path("services"));
  fs::create_directory_symlink("current/services", folder.path("services"));
  watch();
  (void)watched->watch_service("a", {""});
  const auto lead_to = [&](const std::string& link, const std::string& target) {
    forget();
    fs::create_directory_symlink(target, folder.path("new"));
    fs::rename(folder.path("new"), folder.path(link));
    EXPECT_TRUE(came("lost")) << link;
    watched->watch_root();
    (void)watched->watch_service("a", {""});
  };
  lead_to("current", "releases/2");
  forget();
  folder.write("releases/2/services/a/main.cpp", "three");
  EXPECT_TRUE(came("a"));
  lead_to("current", folder.path("one"));
  lead_to("one", "releases/2");
  lead_to("services", "releases/1/services");
  forget();
  fs::rename(folder.path("releases"), folder.path("away"));
  EXPECT_TRUE(came("lost"));
  watched->watch_root();
  forget();
  fs::rename(folder.path("away"), folder.path("releases"));
  EXPECT_TRUE(came("lost"));
}

TEST_F(FolderWatchTest, reports_when_the_services_folder_is_created_removed_or_repaired) {
  fs::remove(folder.path("services"));
  watch();
  fs::create_directory(folder.path("services"));
  EXPECT_TRUE(came("lost"));
  watched->watch_root();
  forget();
  fs::permissions(folder.path("services"), fs::perms::owner_all);
  EXPECT_TRUE(came("lost"));
  forget();
  fs::rename(folder.path("services"), folder.path("away"));
  EXPECT_TRUE(came("lost"));
  watched->watch_root();
  fs::create_directory(folder.path("services"));
  watched->watch_root();
  forget();
  folder.write("services/b/main.cpp", "");
  EXPECT_TRUE(came("b soon"));
}

}  // namespace
}  // namespace p2p
