#include "hosting/folder/service_page.hpp"

#include <filesystem>

#include <gtest/gtest.h>

#include "hosting/temp_folder_kit_test.hpp"

namespace p2p {
namespace {

class ServicePage : public testing::Test {
 protected:
  ServicePage() {
    folder.write("services/hello/main.cpp", "secret");
    folder.write("services/hello/ui/index.html", "home");
    folder.write("services/hello/ui/img/logo.svg", "logo");
    folder.write("services/hello/ui/img/index.html", "pictures");
    folder.write("services/hello/ui/.env", "secret");
  }
  [[nodiscard]] std::string read(std::string_view path, const std::string& service = "hello") const {
    const auto file = read_page_file(folder.path("services"), service, path);
    return file ? *file : std::string(errc_name(file.error().code()));
  }
  TempFolder folder;
};

TEST_F(ServicePage, files_and_the_index_of_folders_are_read) {
  EXPECT_EQ(read(""), "home");
  EXPECT_EQ(read("index.html"), "home");
  EXPECT_EQ(read("img/logo.svg"), "logo");
  EXPECT_EQ(read("img/"), "pictures");
}

TEST_F(ServicePage, nothing_but_the_files_of_the_page_is_read) {
  for (const std::string_view path :
       {"../main.cpp", "..", ".", "./index.html", "/etc/passwd", "img", "img/..//", "img//logo.svg", ".env",
        "nothing", "index.html/", "%2e%2e/main.cpp"})
    EXPECT_EQ(read(path), "not_found") << path;
  EXPECT_EQ(read("", "other"), "not_found");
}

TEST_F(ServicePage, links_are_not_followed) {
  std::filesystem::create_symlink(folder.path("services/hello/main.cpp"),
                                  folder.path("services/hello/ui/a.txt"));
  std::filesystem::create_symlink("../../hello", folder.path("services/hello/ui/up"));
  EXPECT_EQ(read("a.txt"), "not_found");
  EXPECT_EQ(read("up/main.cpp"), "not_found");
}

TEST_F(ServicePage, the_size_is_limited) {
  folder.write("services/hello/ui/most.bin", std::string(max_page_file, 'x'));
  folder.write("services/hello/ui/more.bin", std::string(max_page_file + 1, 'x'));
  EXPECT_EQ(read("most.bin").size(), max_page_file);
  EXPECT_EQ(read("more.bin"), "too_large");
}

}  // namespace
}  // namespace p2p
