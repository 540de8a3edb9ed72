#include "hosting/folder/misnamed_files.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using Files = std::vector<std::string>;

TEST(MisnamedFiles, near_misses_of_known_names_are_found) {
  for (const auto& [name, meant] :
       std::vector<std::pair<std::string, std::string>>{{"service.toml.txt", "service.toml"},
                                                        {"Service.toml", "service.toml"},
                                                        {"service.toml ", "service.toml"},
                                                        {"services.toml", "service.toml"},
                                                        {"Main.py", "main.py"},
                                                        {"main.py.txt", "main.py"},
                                                        {"MAIN.CPP", "main.cpp"},
                                                        {"main.cc", "main.cpp"},
                                                        {"requirement.txt", "requirements.txt"},
                                                        {"Requirements.txt", "requirements.txt"},
                                                        {"requirements.txt.txt", "requirements.txt"}}) {
    const auto found = misnamed_files({name, "notes.md"});
    ASSERT_EQ(found.size(), 1U) << name;
    EXPECT_EQ(found[0].meant, meant);
  }
  EXPECT_EQ(misnamed_files_text({"main.py", "service.toml "}),
            "'service.toml ' is ignored: rename it to service.toml");
}

TEST(MisnamedFiles, other_names_and_copies_are_not) {
  for (const Files& files :
       {Files{"main.py", "service.toml", "requirements.txt"}, Files{"main.pl", "main.js", "domain.py"},
        Files{"main.py", "main.py.txt", "service.toml", "Service.toml"}, Files{"main.cpp", "Main.py"},
        Files{"main.py", "requirements-dev.txt", "device.toml", "service.yaml"},
        Files{"docs/Main.py", "docs/service.toml.txt"}, Files{"main.cc", "service.toml"}})
    EXPECT_EQ(misnamed_files_text(files), "");
}

TEST(MisnamedFiles, a_service_may_be_one_folder_too_deep) {
  EXPECT_EQ(folder_too_deep("hello", {"README.md", "hello/main.py"}), "hello");
  EXPECT_EQ(folder_too_deep("hello", {"hello-main/main.cpp", "hello-main/service.toml"}), "hello-main");
  for (const Files& files : {Files{"main.py"}, Files{"hello/util.py"}, Files{"hello/src/main.py"},
                             Files{"tools/main.py"}, Files{"hello.py"}, Files{}})
    EXPECT_EQ(folder_too_deep("hello", files), "");
}

TEST(MisnamedFiles, a_folder_with_a_misnamed_program_is_a_service_with_a_problem) {
  EXPECT_TRUE(makes_service_when_renamed({"Main.py"}));
  EXPECT_TRUE(makes_service_when_renamed({"host.js", "service.toml.txt"}));
  EXPECT_FALSE(makes_service_when_renamed({"services.toml", "requirement.txt", "notes.txt"}));
}

}  // namespace
}  // namespace p2p
