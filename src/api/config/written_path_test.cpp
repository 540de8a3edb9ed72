#include "config/written_path.hpp"

#include <filesystem>

#include <gtest/gtest.h>
#include <pwd.h>
#include <unistd.h>

namespace p2p {
namespace {

std::string path_of(std::string_view text, std::string_view home = "/home/ann") {
  const Result<std::string> path = written_path(text, home);
  return path ? *path : path.error().message();
}

TEST(WrittenPath, a_tilde_is_the_home_folder) {
  EXPECT_EQ(path_of("~/p2p/state"), "/home/ann/p2p/state");
  EXPECT_EQ(path_of("~"), "/home/ann");
  EXPECT_EQ(path_of("/srv/~x"), "/srv/~x");
  EXPECT_EQ(path_of("services"), "services");
  EXPECT_EQ(path_of(""), "");
}

TEST(WrittenPath, what_would_make_a_folder_of_a_wrong_name_is_refused_with_the_reason) {
  EXPECT_EQ(path_of("~/p2p", ""),
            "must not begin with ~, because this user has no home directory; write the full path");
  EXPECT_EQ(path_of("~bob/p2p"), "must not begin with ~bob, which only a shell expands; write the full path");
  for (const char* text : {"$HOME/p2p", "/srv/${HOSTNAME}/p2p"})
    EXPECT_TRUE(path_of(text).starts_with("must not contain a variable")) << text;
  EXPECT_TRUE(path_of("\"/srv/p2p\"").starts_with("must not have quotes"));
  EXPECT_EQ(path_of("/srv/p2p "), "must not begin or end with whitespace");
}

TEST(WrittenPath, the_home_folder_is_that_of_the_variable_or_of_the_system) {
  EXPECT_EQ(home_folder("/home/ann"), "/home/ann");
  const struct passwd* const user = ::getpwuid(::getuid());
  if (user != nullptr && user->pw_dir != no_home) EXPECT_EQ(home_folder(""), user->pw_dir);
  if (!std::filesystem::exists(no_home)) EXPECT_EQ(home_folder(no_home), "");
}

TEST(WrittenVariable, is_what_a_shell_would_have_made_of_the_line) {
  for (const char* text : {"web-1", "\"web-1\"", "'web-1'", "web-1\r", "\"web-1\"\r\n", " web-1 "})
    EXPECT_EQ(written_variable(text), "web-1") << text;
  for (const char* text : {"", "\"", "\"a", "a\"", "'a\"", "\"a\",\"b\""})
    EXPECT_EQ(written_variable(text), text);
  EXPECT_EQ(written_variable("\"\""), "");
}

TEST(WrittenPath, an_existing_path_stays_as_it_is) {
  std::string name = testing::TempDir() + "path-XXXXXX";
  const std::filesystem::path folder = std::string(::mkdtemp(name.data())) + "/$HOME ";
  std::filesystem::create_directory(folder);
  EXPECT_EQ(path_of(folder.native()), folder.native());
  EXPECT_EQ(written_variable(folder.native()), folder.native());
  std::filesystem::remove_all(name);
}

}  // namespace
}  // namespace p2p
