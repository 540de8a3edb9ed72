#include "hosting/compiling/helper_sources.hpp"

#include <gtest/gtest.h>

#include "hosting/temp_folder_kit_test.hpp"

namespace p2p {
namespace {

class HelperSources : public testing::Test {
 protected:
  /// What is compiled of the service `a` besides main.cpp.
  std::string found(const std::vector<std::string>& include = {}) {
    const auto files = Snapshot::of_sources(services.path(), list_service(services.path(), "a"));
    if (!files) return files.error().text();
    std::string all;
    for (const std::string& source : with_helper_sources(*files, "a", {"a/main.cpp"}, include))
      if (source != "a/main.cpp") all += source + ' ';
    return all;
  }
  TempFolder services;
};

TEST_F(HelperSources, are_those_beside_an_included_header_and_what_these_need) {
  services.write("a/main.cpp", "#include \"util/all.hpp\"\n#include <a/deep/er/x.hpp>\n");
  services.write("a/util/all.hpp", "  #  include \"text.hpp\"\n");
  services.write("a/util/text.cpp", "#include \"../third_party/lib/lib.hpp\"\n");
  services.write("a/util/text.hpp", "");
  services.write("a/util/more.cpp", "");
  services.write("a/deep/er/x.hpp", "");
  services.write("a/deep/er/x.cpp", "");
  services.write("a/third_party/lib/lib.hpp", "");
  services.write("a/third_party/lib/lib.cpp", "");
  services.write("a/third_party/other/other.cpp", "");
  services.write("a/tests/text.cpp", "int main() {}");
  services.write("a/build/CMakeFiles/id.cpp", "int main() {}");
  EXPECT_EQ(found(), "a/deep/er/x.cpp a/third_party/lib/lib.cpp a/util/more.cpp a/util/text.cpp ");
}

TEST_F(HelperSources, are_found_in_src_for_a_header_in_include) {
  services.write("a/main.cpp", "#include <lib/text.hpp>\n#include \"own.hpp\"\n");
  services.write("a/own.hpp", "");
  services.write("a/src/own.cpp", "");
  services.write("a/include/lib/text.hpp", "");
  services.write("a/src/lib/text.cpp", "");
  services.write("a/src/lib/tool.cpp", "");
  EXPECT_EQ(found({"a/include"}), "a/src/lib/text.cpp a/src/own.cpp ");
}

TEST_F(HelperSources, are_not_those_that_are_included_or_a_service_of_their_own) {
  services.write("a/main.cpp", "#include \"util/text.hpp\"\n#include \"util/text.cpp\"\n");
  services.write("a/util/text.hpp", "");
  services.write("a/util/text.cpp", "");
  services.write("a/util/old.cpp", "EXPORT_SERVICE(Run)\n");
  EXPECT_EQ(found(), "");
}

}  // namespace
}  // namespace p2p
