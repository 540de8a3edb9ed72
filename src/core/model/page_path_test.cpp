#include "model/page_path.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(PagePath, names_and_paths_that_lead_out_of_the_folder_are_refused) {
  for (const char* path : {"", "index.html", "img/", "img/logo-2_x.svg"})
    EXPECT_TRUE(is_page_path(path)) << path;
  for (const char* path :
       {"..", "../main.py", "img/../../main.py", ".git", "/etc/passwd", "a//b", "a%2fb", "a b"})
    EXPECT_FALSE(is_page_path(path)) << path;
  EXPECT_FALSE(is_page_name(""));
  EXPECT_FALSE(is_page_name("img/logo.svg"));
  EXPECT_TRUE(is_page_name(std::string(255, 'a')));
  EXPECT_FALSE(is_page_name(std::string(256, 'a')));
}

}  // namespace
}  // namespace p2p
