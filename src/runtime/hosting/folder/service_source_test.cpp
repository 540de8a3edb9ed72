#include "hosting/folder/service_source.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using Kind = ServiceSource::Kind;
using Files = std::vector<std::string>;

TEST(ServiceSource, all_cpp_files_are_sources_in_alphabetical_order) {
  const auto source = detect_source("a", {"util.cpp", "main.cpp", "api.hpp", "sub/more.cpp", ".main.cpp"});
  ASSERT_TRUE(source.has_value());
  EXPECT_EQ(source->kind, Kind::sources);
  EXPECT_EQ(source->files, (Files{"main.cpp", "util.cpp"}));
}

TEST(ServiceSource, a_single_library_is_a_service_and_an_empty_folder_is_an_error) {
  EXPECT_EQ(detect_source("a", {"any_name.so", "README.md"})->files, (Files{"any_name.so"}));
  for (const Files& files :
       {Files{}, Files{"api.hpp"}, Files{"util.cpp"}, Files{"sub/main.cpp"}, Files{"requirements.txt"}})
    EXPECT_EQ(detect_source("a", files)->kind, Kind::none);
}

TEST(ServiceSource, several_programs_are_refused_and_named) {
  EXPECT_EQ(detect_source("a", {"main.py", "main.cpp"}).error().message,
            "there are main.cpp and main.py: keep only one of them, or name the one to run as `entry` in "
            "service.toml");
  EXPECT_EQ(
      detect_source("a", {"b.so", "a.so"}).error().message,
      "there are a.so and b.so: keep only one of them, or name the one to run as `entry` in service.toml");
}

TEST(ServiceSource, a_main_py_is_a_service_in_python) {
  EXPECT_EQ(detect_source("a", {"main.py", "requirements.txt", "util.py"})->kind, Kind::python);
}

TEST(ServiceSource, entry_selects_which_of_two_programs_runs) {
  const Files both{"main.cpp", "a.so", "b.so", "util.cpp"};
  EXPECT_EQ(detect_source("a", both, "b.so")->files, Files{"b.so"});
  EXPECT_EQ(detect_source("a", both, "main.cpp")->files, (Files{"main.cpp", "util.cpp"}));
  EXPECT_EQ(detect_source("a", both, "mian.cpp").error().text(),
            "settings: a/service.toml: entry: there is no mian.cpp to run; did you mean main.cpp?");
  EXPECT_EQ(detect_source("a", both, "util.cpp").error().message,
            "entry: there is no util.cpp to run; the folder has main.cpp");
  EXPECT_EQ(detect_source("a", {"service.toml"}, "main.cpp").error().message,
            "entry: there is no main.cpp to run");
}

TEST(ServiceSource, too_many_sources_are_refused) {
  Files files{"main.cpp"};
  for (std::size_t i = 1; i < max_sources; ++i) files.push_back(std::to_string(i) + ".cpp");
  EXPECT_TRUE(detect_source("a", files).has_value());
  files.push_back("one_more.cpp");
  EXPECT_EQ(detect_source("a", files).error().step, "compile");
}

}  // namespace
}  // namespace p2p
