#include "hosting/folder/folder_listing.hpp"

#include <filesystem>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <unistd.h>

#include "hosting/folder/folder_check.hpp"
#include "hosting/folder/open_beneath.hpp"
#include "hosting/temp_folder_kit_test.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;
using Files = std::vector<std::string>;

TEST(FolderListing, lists_all_files_except_hidden_ones) {
  const TempFolder services;
  services.write("a/main.cpp", "");
  services.write("a/util/text.hpp", "");
  services.write("a/.main.cpp.swp", "");
  services.write("a/__pycache__/x.pyc", "");
  const FolderListing listing = list_service(services.path(), "a");
  EXPECT_TRUE(listing.exists && listing.has_program() && !listing.problem);
  EXPECT_EQ(listing.files, (Files{"main.cpp", "util/text.hpp"}));
  EXPECT_EQ(listing.folders, (Files{"", "util"}));
  EXPECT_FALSE(list_service(services.path(), "b").exists);
  EXPECT_FALSE(list_service(services.path("none"), "a").unknown);
}

TEST(FolderListing, only_a_program_may_have_many_files_and_levels) {
  const TempFolder services;
  for (std::size_t i = 0; i <= FolderListing::max_files; ++i)
    services.write("a/lib/" + std::to_string(i) + "/x", "");
  services.write("a/ui/index.html", "");
  services.write("a/z/2/3/4/5/6/7/8/9/deep", "");
  fs::create_symlink("..", services.path("a/z/up"));
  services.write("a/service.toml", "# [program]");
  EXPECT_TRUE(list_service(services.path(), "a").problem.has_value());
  services.write("a/service.toml", "program.run = ['x']");
  const FolderListing listing = list_service(services.path(), "a");
  EXPECT_FALSE(listing.problem.has_value());
  EXPECT_FALSE(listing.has_page());
  EXPECT_EQ(listing.folders.size(), FolderListing::max_program_folders);
  services.write("a/z/2/3/4/5/6/7/8/9/deep", "changed");
  EXPECT_NE(list_service(services.path(), "a").stamp, listing.stamp);
}

TEST(FolderListing, the_stamp_changes_exactly_when_a_file_changes) {
  const TempFolder services;
  services.write("a/main.cpp", "one");
  const std::string before = list_service(services.path(), "a").stamp;
  EXPECT_EQ(list_service(services.path(), "a").stamp, before);
  services.write("a/util/text.hpp", "");
  const std::string with_more = list_service(services.path(), "a").stamp;
  EXPECT_NE(with_more, before);
  fs::permissions(services.path("a/main.cpp"), fs::perms::owner_read);
  const std::string with_rights = list_service(services.path(), "a").stamp;
  EXPECT_NE(with_rights, with_more);
  fs::rename(services.path("a/main.cpp"), services.path("a/other.cpp"));
  EXPECT_NE(list_service(services.path(), "a").stamp, with_rights);
}

TEST(FolderListing, links_inside_the_services_folder_are_followed) {
  const TempFolder folder;
  folder.write("services/a/..2024_12_01/main.py", "");  // as Kubernetes mounts a ConfigMap
  fs::create_symlink("..2024_12_01", folder.path("services/a/..data"));
  fs::create_symlink("..data/main.py", folder.path("services/a/main.py"));
  folder.write("services/shared/util/text.py", "");
  fs::create_symlink("../shared/util", folder.path("services/a/util"));
  fs::create_symlink("a", folder.path("services/b"));
  const std::string services = folder.path("services");
  const FolderListing listing = list_service(services, "a");
  EXPECT_FALSE(listing.problem.has_value()) << listing.problem->message;
  EXPECT_EQ(listing.files, (Files{"main.py", "util/text.py"}));
  EXPECT_EQ(listing.linked, std::set<std::string>{"shared"});
  EXPECT_EQ(list_service(services, "b").files, listing.files);

  folder.write("services/a/..2024_12_02/main.py", "new");
  fs::create_symlink("..2024_12_02", folder.path("services/a/..data_tmp"));
  fs::rename(folder.path("services/a/..data_tmp"), folder.path("services/a/..data"));
  EXPECT_NE(list_service(services, "a").stamp, listing.stamp);
}

TEST(FolderListing, other_links_are_refused_with_what_to_do) {
  const TempFolder folder;
  folder.write("outside/main.py", "");
  folder.write("services/a/main.py", "");
  folder.write("services/d/x", "");
  folder.write("services/open/lib/x.py", "");
  folder.write("services/e/main.py", "");
  const std::string services = folder.path("services"), outside = folder.path("outside");
  fs::create_symlink("../../outside/main.py", services + "/a/more.py");
  fs::create_directory_symlink(outside, services + "/b");
  fs::create_directory_symlink("releases/5", services + "/c");
  fs::create_directory_symlink(".", services + "/d/again");
  fs::create_directory_symlink("../open/lib", services + "/e/lib");
  fs::permissions(services + "/open", fs::perms::all);
  const std::string wanted[][2] = {
      {"a", "/a/more.py is a symbolic link to " + outside +
                "/main.py, outside the services folder; replace it with a copy: rm " + services +
                "/a/more.py && cp -r " + outside + "/main.py " + services + "/a/more.py"},
      {"b", "/b is a symbolic link to " + outside +
                ", outside the services folder; replace it with a copy: rm " + services + "/b && cp -r " +
                outside + " " + services + "/b"},
      {"c", "/c is a symbolic link to releases/5, which does not exist; create that, or run: rm " + services +
                "/c"},
      {"d", "/d/again is a symbolic link to a folder that contains it; run: rm " + services + "/d/again"},
      {"e", "/open is writable by group and others; run: chmod go-w " + services + "/open"}};
  for (const auto& [name, problem] : wanted) {
    const FolderListing listing = list_service(services, name);
    ASSERT_TRUE(listing.problem.has_value()) << name;
    EXPECT_EQ(listing.problem->message, services + problem);
  }
  EXPECT_TRUE(list_service(services, "b").has_program()) << "so that it is shown";
}

TEST(FolderListing, installed_packages_are_no_part_of_the_service) {
  const TempFolder services;
  services.write("a/main.py", "");
  services.write("a/env/pyvenv.cfg", "");
  services.write("a/node_modules/.bin/x", "");
  fs::create_directories(services.path("a/env/bin"));
  fs::create_symlink("/usr/bin/python3", services.path("a/env/bin/python"));
  const FolderListing listing = list_service(services.path(), "a");
  EXPECT_FALSE(listing.problem.has_value());
  EXPECT_EQ(listing.files, Files{"main.py"});
}

TEST(FolderListing, a_volume_of_kubernetes_may_have_an_open_mode) {
  const TempFolder services;
  const std::string volume = services.path("a");
  fs::create_directory(volume);
  if (::mount("none", volume.c_str(), "tmpfs", 0, "mode=0777") != 0) GTEST_SKIP() << "only root can mount";
  services.write("a/..1/main.py", "");
  fs::create_symlink("..1", volume + "/..data");
  fs::create_symlink("..data/main.py", volume + "/main.py");
  EXPECT_TRUE(list_service(services.path(), "a").problem.has_value()) << "others can write to it";
  EXPECT_EQ(::mount("none", volume.c_str(), nullptr, MS_REMOUNT | MS_RDONLY, "mode=0777"), 0);
  const FolderListing listing = list_service(services.path(), "a");
  EXPECT_FALSE(listing.problem.has_value()) << listing.problem->message;
  EXPECT_EQ(listing.files, Files{"main.py"});
  EXPECT_TRUE(check_path_permissions(volume).has_value());
  ::umount2(volume.c_str(), MNT_DETACH);
}

TEST(FolderListing, too_many_files_are_refused) {
  const TempFolder services;
  for (std::size_t i = 0; i <= FolderListing::max_files; ++i)
    services.write("a/" + std::to_string(i) + ".hpp", "");
  const FolderListing listing = list_service(services.path(), "a");
  ASSERT_TRUE(listing.problem.has_value());
  EXPECT_NE(listing.problem->message.find("too many files"), std::string::npos);
  EXPECT_LE(listing.files.size(), FolderListing::max_files);
}

TEST(FolderListing, a_folder_with_only_a_library_is_recognised) {
  const TempFolder services;
  services.write("a/a.so", "");
  services.write("a/README.md", "");
  EXPECT_TRUE(list_service(services.path(), "a").is_single_library());
  services.write("a/main.cpp", "");
  EXPECT_FALSE(list_service(services.path(), "a").is_single_library());
}

TEST(FolderListing, says_that_a_deployment_is_at_work_only_while_it_holds_the_lock) {
  const TempFolder services;
  for (const char* file : {"a/main.py", "b/main.py", ".deploy/new/a.old/main.py", ".deploy/lock"})
    services.write(file, "");
  EXPECT_FALSE(list_service(services.path(), "a").is_being_installed);
  const UniqueFd lock(::open(services.path(".deploy/lock").c_str(), O_RDONLY | O_CLOEXEC));
  ASSERT_EQ(::flock(lock.get(), LOCK_EX), 0);
  EXPECT_TRUE(list_service(services.path(), "a").is_being_installed);
  EXPECT_FALSE(list_service(services.path(), "b").is_being_installed);
}

TEST(ServicesListing, holds_the_folders_that_can_be_services) {
  const TempFolder services;
  for (const char* file :
       {"a/main.cpp", "system/main.cpp", "Upper/main.cpp", "Docs/x.md", "b.bak/main.cpp", "c/x.md"})
    services.write(file, "");
  services.write("file", "");
  services.write("main.py", "");
  const ServicesListing all = list_services(services.path());
  Files names;
  for (const FolderListing& folder : all.folders) names.push_back(folder.name);
  EXPECT_EQ(names, (Files{"a", "c"}));
  EXPECT_EQ(all.invalid_names, (Files{"Upper"}));
  EXPECT_EQ(all.stray_files, (Files{"main.py"}));
  EXPECT_TRUE(all.exists && all.builtin_ignored && !all.too_many && all.unreadable.empty());
}

TEST(ServicesListing, a_missing_folder_is_distinguished_from_an_unreadable_one) {
  const TempFolder services;
  const ServicesListing missing = list_services(services.path("none"));
  EXPECT_TRUE(!missing.exists && missing.unreadable.empty());
  fs::create_symlink("releases/5", services.path("current"));
  EXPECT_EQ(list_services(services.path("current/services")).unreadable,
            services.path("current") + " is a symbolic link to releases/5, which does not exist");
  EXPECT_TRUE(list_service(services.path("current/services"), "a").unknown);
  if (::geteuid() == 0) GTEST_SKIP() << "root may read everything";
  fs::permissions(services.path(), fs::perms::none);
  EXPECT_FALSE(list_services(services.path()).unreadable.empty());
  EXPECT_TRUE(list_service(services.path(), "a").unknown);
  fs::permissions(services.path(), fs::perms::owner_all);
}

TEST(Opened, files_are_never_opened_through_links_or_outside_the_folder) {
  const TempFolder folder;
  folder.write("services/a/main.cpp", "");
  folder.write("secret", "");
  fs::create_directory_symlink(folder.path("services/a"), folder.path("services/link"));
  const UniqueFd services = open_folder(folder.path("services"));
  ASSERT_TRUE(services);
  EXPECT_TRUE(open_beneath(services, "a/main.cpp", 0));
  EXPECT_FALSE(open_beneath(services, "link/main.cpp", 0));
  EXPECT_FALSE(open_beneath(services, "../secret", 0));
  EXPECT_FALSE(open_beneath(services, "/etc/passwd", 0));
}

}  // namespace
}  // namespace p2p
