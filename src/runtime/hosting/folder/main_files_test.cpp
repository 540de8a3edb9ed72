#include "hosting/folder/main_files.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using Files = std::vector<std::string>;

FolderListing with(const Files& files) {
  FolderListing listing;
  listing.exists = true;
  listing.files = files;
  return listing;
}

TEST(MainFiles, are_the_program_and_its_settings) {
  const ServiceSettings none;
  EXPECT_EQ(main_files({"main.py", "service.toml", "util.py"}, none), (Files{"service.toml", "main.py"}));
  EXPECT_EQ(main_files({"a.so", "lib/b.so", "notes.md"}, none), (Files{"a.so"}));
  ServiceSettings node;
  node.process.command = {"node", "./index.js"};
  EXPECT_EQ(main_files({"index.js", "service.toml"}, node), (Files{"service.toml", "index.js"}));
}

TEST(MainFiles, a_replaced_program_is_not_missing) {
  EXPECT_EQ(missing_main_file({"main.cpp"}, with({"main.py"})), "");
  EXPECT_EQ(missing_main_file({"main.cpp"}, with({"util.cpp"})), "main.cpp");
  EXPECT_EQ(missing_main_file({"service.toml", "main.py"}, with({"main.py"})), "service.toml");
  EXPECT_EQ(missing_main_file({"service.toml", "index.js"}, with({"service.toml"})), "index.js");
  EXPECT_EQ(missing_main_file({"main.js"}, with({"main.ts"})), "");
  EXPECT_EQ(missing_main_file({"main.py"}, FolderListing()), "folder");
  EXPECT_EQ(missing_main_file({}, FolderListing()), "");
}

}  // namespace
}  // namespace p2p
