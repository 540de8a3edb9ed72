#include "hosting/compiling/build_store.hpp"

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hosting/compiling/compile_command.hpp"
#include "hosting/temp_folder_kit_test.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

class BuildStoreTest : public testing::Test {
 protected:
  [[nodiscard]] Snapshot snapshot(const std::string& text) const {
    services.write("a/main.cpp", text);
    return Snapshot::of_sources(services.path(), list_service(services.path(), "a")).value();
  }
  /// Writes `text` as the output file of the compiler.
  BuildStore::Built build(const std::string& text) {
    const Snapshot source = snapshot(text);
    const std::string work = store.create_work_folder("a", ++number).value();
    EXPECT_TRUE(write_private(work + '/' + std::string(library_name), "made of " + text));
    EXPECT_TRUE(write_private(work + '/' + dependency_name(0), "service.so: a/main.cpp\n"));
    auto built = store.store_library("a", base, sources, source, work);
    EXPECT_TRUE(built.has_value());
    store.remove_work_folder(work);
    return built.value_or(BuildStore::Built{});
  }
  [[nodiscard]] std::size_t files_ending(std::string_view end) const {
    std::size_t count = 0;
    for (const auto& file : fs::directory_iterator(state.path("build/a")))
      count += file.path().string().ends_with(end) ? 1 : 0;
    return count;
  }

  TempFolder services, state;
  BuildStore store{state.path()};
  BuildInputs base{"clang 19", {"-O1"}, "sdk"};
  std::vector<std::string> sources{"a/main.cpp"};
  std::uint64_t number = 0;
};

TEST_F(BuildStoreTest, finds_a_build_by_its_content) {
  EXPECT_FALSE(store.find("a", base, sources, snapshot("one")));
  const auto built = build("one");
  const auto found = store.find("a", base, sources, snapshot("one"));
  ASSERT_TRUE(found.has_value());
  EXPECT_EQ(found->path, built.path);
  EXPECT_EQ(found->dependencies, (std::vector<std::string>{"a/main.cpp"}));
  EXPECT_FALSE(store.find("a", base, sources, snapshot("two")));
  BuildInputs newer = base;
  newer.compiler = "clang 20";
  EXPECT_FALSE(store.find("a", newer, sources, snapshot("one")));
}

TEST_F(BuildStoreTest, reports_a_missing_library) {
  const Snapshot source = snapshot("one");
  const std::string work = store.create_work_folder("a", ++number).value();
  ASSERT_TRUE(write_private(work + '/' + dependency_name(0), "service.so: a/main.cpp\n"));
  const auto kept = store.store_library("a", base, sources, source, work);
  ASSERT_FALSE(kept);
  EXPECT_EQ(kept.error().step, "compile");
  EXPECT_EQ(kept.error().message,
            "the compiler reported success but wrote no library; check the setting services.compiler");
}

TEST_F(BuildStoreTest, keeps_the_last_three) {
  for (const char* text : {"one", "two", "three", "four", "five"}) build(text);
  EXPECT_EQ(files_ending(".so"), BuildStore::max_kept);
  EXPECT_EQ(files_ending(".d"), BuildStore::max_kept);
  EXPECT_TRUE(store.find("a", base, sources, snapshot("five")));
}

TEST_F(BuildStoreTest, a_build_without_its_library_is_not_found) {
  fs::remove(build("one").path);
  EXPECT_FALSE(store.find("a", base, sources, snapshot("one")));
}

TEST_F(BuildStoreTest, logs_are_named_relative_to_the_state_directory) {
  build("one");
  const std::string name = store.write_log("a", std::string(64, 'f'), "all of it");
  EXPECT_EQ(name, "build/a/" + std::string(32, 'f') + ".log");
  EXPECT_EQ(state.read(name), "all of it");
}

TEST_F(BuildStoreTest, each_running_copy_has_its_own_file) {
  const auto built = build("one");
  const auto first = store.copy_to_run("a", 1, built.path), second = store.copy_to_run("a", 2, built.path);
  ASSERT_TRUE(first && second);
  EXPECT_NE(*first, *second);
  EXPECT_FALSE(fs::equivalent(*first, *second)) << "the loader would take them for one";
}

TEST_F(BuildStoreTest, files_of_dead_processes_are_removed_and_those_of_live_ones_kept) {
  build("one");
  const std::string of_parent = "build/a/run-" + std::to_string(::getppid()) + "-1.so";
  state.write("build/a/run-999999999-1.so", "");
  state.write("build/a/work-999999999-7/source/a/main.cpp", "");
  state.write(of_parent, "");
  store.remove_leftovers();
  EXPECT_FALSE(fs::exists(state.path("build/a/run-999999999-1.so")));
  EXPECT_FALSE(fs::exists(state.path("build/a/work-999999999-7")));
  EXPECT_TRUE(fs::exists(state.path(of_parent)));
  EXPECT_TRUE(store.find("a", base, sources, snapshot("one")));
}

TEST_F(BuildStoreTest, the_folder_is_private) {
  build("one");
  EXPECT_EQ(fs::status(state.path("build")).permissions(), fs::perms::owner_all);
}

TEST_F(BuildStoreTest, builds_of_a_removed_service_are_deleted_after_a_week) {
  build("x");
  const auto now = fs::file_time_type::clock::now();
  store.remove_unused(now + BuildStore::unused_for - std::chrono::hours(1));
  EXPECT_TRUE(fs::exists(state.path("build/a")));
  ASSERT_TRUE(store.write_to_run("a", 1, "loaded").has_value());
  store.remove_unused(now + BuildStore::unused_for + std::chrono::hours(1));
  EXPECT_TRUE(fs::exists(state.path("build/a"))) << "a process that lives has loaded it";
  fs::remove(store.folder("a") + "/run-" + std::to_string(::getpid()) + "-1.so");
  store.remove_unused(now + BuildStore::unused_for + std::chrono::hours(1));
  EXPECT_FALSE(fs::exists(state.path("build/a")));
}

/// A process that ends while it loads `content`.
void die_loading(const std::string& folder, const std::string& content) {
  const pid_t child = ::fork();
  if (child == 0) {
    const LoadMark mark(folder, content);
    ::_exit(0);  // no destructor runs, as none does after abort()
  }
  ::waitpid(child, nullptr, 0);
}

TEST(LoadMark, a_version_that_loaded_successfully_is_not_suspected) {
  const TempFolder folder;
  {
    const LoadMark mark(folder.path(), "one");
  }
  EXPECT_FALSE(LoadMark(folder.path(), "one").crashed_before());
}

TEST(LoadMark, a_version_that_crashed_a_node_while_loading_is_refused_until_it_changes) {
  const TempFolder folder;
  die_loading(folder.path(), "one");
  EXPECT_TRUE(LoadMark(folder.path(), "one").crashed_before());
  EXPECT_TRUE(LoadMark(folder.path(), "one").crashed_before()) << "reading removes the mark";
  EXPECT_FALSE(LoadMark(folder.path(), "two").crashed_before());
  EXPECT_FALSE(LoadMark(folder.path(), "one").crashed_before()) << "another version has been loaded since";
}

TEST(LoadMark, a_node_that_is_still_loading_is_not_counted_as_a_crash) {
  const TempFolder folder;
  const LoadMark mark(folder.path(), "one");
  EXPECT_FALSE(LoadMark(folder.path(), "one").crashed_before());
}

}  // namespace
}  // namespace p2p
