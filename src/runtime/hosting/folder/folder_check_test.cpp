#include "hosting/folder/folder_check.hpp"

#include <filesystem>

#include <gtest/gtest.h>
#include <unistd.h>

#include "hosting/temp_folder_kit_test.hpp"

namespace p2p {
namespace {

constexpr uid_t us = 1000;

struct stat facts_of(mode_t mode, uid_t owner) {
  struct stat facts{};
  facts.st_mode = mode;
  facts.st_uid = owner;
  return facts;
}

TEST(FolderCheck, folders_of_the_user_or_root_that_others_cannot_write_are_accepted) {
  EXPECT_EQ(permission_problem(facts_of(S_IFREG | 0644, us), "services/a/main.cpp", us), "");
  EXPECT_EQ(permission_problem(facts_of(S_IFDIR | 0755, 0), "services/a", us), "");
}

TEST(FolderCheck, a_foreign_owner_is_reported_with_the_chown_command) {
  constexpr uid_t nameless = 54321, stranger = 54322;
  EXPECT_EQ(permission_problem(facts_of(S_IFREG | 0644, stranger), "services/a/main.cpp", nameless),
            "services/a/main.cpp belongs to uid 54322, but the node runs as uid 54321; run: sudo chown 54321 "
            "services/a/main.cpp");
  EXPECT_EQ(permission_problem(facts_of(S_IFDIR | 0755, stranger), "services/a", 0),
            "services/a belongs to uid 54322, but the node runs as root; run: chown -R root services/a");
}

TEST(FolderCheck, a_foreign_folder_above_the_services_is_not_to_be_given_away) {
  const std::string problem = parent_permission_problem(facts_of(S_IFDIR | 0755, 54322), "/home/other", 0);
  EXPECT_TRUE(problem.ends_with("run the node as uid 54322, or move the services to a folder owned by root"))
      << problem;
  EXPECT_EQ(problem.find("chown"), problem.npos) << problem;
}

TEST(FolderCheck, write_access_for_others_is_reported_with_the_chmod_command) {
  EXPECT_EQ(permission_problem(facts_of(S_IFDIR | 0775, us), "services/a", us),
            "services/a is writable by its group; run: chmod go-w services/a");
  EXPECT_EQ(permission_problem(facts_of(S_IFREG | 0666, us), "it's/a", us),
            "it's/a is writable by group and others; run: chmod go-w 'it'\\''s/a'");
}

TEST(FolderCheck, links_and_devices_are_refused) {
  EXPECT_NE(permission_problem(facts_of(S_IFLNK | 0777, us), "services/a", us).find("is a symbolic link"),
            std::string::npos);
  EXPECT_NE(
      permission_problem(facts_of(S_IFIFO | 0644, us), "services/a", us).find("neither a file nor a folder"),
      std::string::npos);
  EXPECT_EQ(permission_problem(facts_of(S_IFCHR | 0644, us), "/dev/null", us), "/dev/null is a device");
}

TEST(FolderCheck, a_parent_writable_by_all_is_accepted_only_if_sticky_and_owned_by_root) {
  EXPECT_EQ(parent_permission_problem(facts_of(S_IFDIR | S_ISVTX | 0777, 0), "/tmp", us), "");
  EXPECT_NE(parent_permission_problem(facts_of(S_IFDIR | 0777, 0), "/open", us), "");
  EXPECT_NE(parent_permission_problem(facts_of(S_IFDIR | S_ISVTX | 0777, us), "/open", us), "");
  EXPECT_NE(parent_permission_problem(facts_of(S_IFDIR | 0755, 7), "/home/other", us), "");
  EXPECT_EQ(parent_permission_problem(facts_of(S_IFLNK | 0777, 0), "/bin", us), "");
}

TEST(FolderCheck, every_parent_folder_is_checked) {
  const TempFolder folder;
  folder.write("open/inside/services/x", "");
  EXPECT_TRUE(check_path_permissions(folder.path("open/inside/services")).has_value());
  std::filesystem::permissions(folder.path("open"), std::filesystem::perms::all);
  const auto refused = check_path_permissions(folder.path("open/inside/services"));
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().step, "folder");
  EXPECT_TRUE(refused.error().message.ends_with("run: chmod go-w " + folder.path("open")))
      << refused.error().message;
}

TEST(FolderCheck, links_in_the_path_are_followed_and_their_targets_checked) {
  const TempFolder folder;
  folder.write("open/services/x", "");
  std::filesystem::create_directory_symlink(folder.path("open/services"), folder.path("services"));
  EXPECT_TRUE(check_path_permissions(folder.path("services")).has_value());
  std::filesystem::permissions(folder.path("open"), std::filesystem::perms::all);
  EXPECT_FALSE(check_path_permissions(folder.path("services")).has_value());
}

TEST(FolderCheck, a_folder_of_another_user_is_refused) {
  if (::geteuid() != 0) GTEST_SKIP() << "only root can give a folder away";
  const TempFolder folder;
  folder.write("theirs/services/x", "");
  ASSERT_EQ(::chown(folder.path("theirs").c_str(), 12345, 12345), 0);
  const auto refused = check_path_permissions(folder.path("theirs/services"));
  ASSERT_FALSE(refused.has_value());
  EXPECT_NE(refused.error().message.find("belongs to uid 12345"), std::string::npos);
}

TEST(FolderCheck, names_are_classified_as_service_built_in_ignored_or_invalid) {
  EXPECT_EQ(classify_folder_name("my_service-2"), FolderName::service);
  EXPECT_EQ(classify_folder_name("system"), FolderName::builtin);
  for (const char* name : {".git", "old.bak", "__pycache__"})
    EXPECT_EQ(classify_folder_name(name), FolderName::ignored) << name;
  for (const char* name : {"Upper", "with space", "2nd", ""})
    EXPECT_EQ(classify_folder_name(name), FolderName::invalid) << name;
  EXPECT_EQ(classify_folder_name(std::string(65, 'a')), FolderName::invalid);
}

}  // namespace
}  // namespace p2p
