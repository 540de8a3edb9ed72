// Which of many services is compiled first.
#include <gtest/gtest.h>

#include "hosting/services_folder_kit_test.hpp"

namespace p2p {
namespace {

/// The compiler is a script that waits for the file `open`, notes the word after "//" in the source, and fails.
struct SlowNode : TestNode {
  SlowNode() {
    const std::string here = folder.path();
    folder.write("compiler",
                 "#!/bin/sh\n[ $1 = --version ] && echo slow && exit\n"
                 "while [ ! -e " +
                     here +
                     "/open ]; do sleep 0.01; done\n"
                     "cat */main.cpp | cut -c 3- >> " +
                     here + "/compiled\nexit 1\n");
    std::filesystem::permissions(folder.path("compiler"), std::filesystem::perms::owner_all);
    settings.compiler = folder.path("compiler");
    settings.compile_jobs = 1;
  }
  bool until_waiting(std::size_t total) {
    return until([&] { return registry.folder_reports().compiling().total == total; });
  }
  /// Whether this text was copied for a build. The build of an earlier text has then left the queue.
  [[nodiscard]] bool has_copied(const std::string& name, const std::string& text) const {
    const std::filesystem::path builds = "state/build/" + name;
    return std::ranges::any_of(
        std::filesystem::directory_iterator(folder.path(builds.string())), [&](const auto& work) {
          return folder.read((builds / work.path().filename() / "source" / name / "main.cpp").string()) ==
                 text;
        });
  }
};

TEST(CompileOrder, what_somebody_has_changed_comes_before_the_crowd) {
  SlowNode node;
  const std::vector<std::string> crowd{"a", "b", "c", "d"};
  for (const std::string& name : crowd) node.put(name + "/main.cpp", "//" + name + "\n");
  node.start();
  ASSERT_TRUE(node.until_waiting(4)) << node.log.text();
  std::string first, changed;
  for (const std::string& name : crowd) (node.log.has("compiling " + name) ? first : changed) = name;

  node.put(changed + "/main.cpp", "//new text\n");
  node.put("e/main.cpp", "//e\n");
  ASSERT_TRUE(node.until([&] { return node.has_copied(changed, "//new text\n"); })) << node.log.text();
  ASSERT_TRUE(node.until_waiting(5)) << node.log.text();
  EXPECT_EQ(node.registry.folder_reports().compiling().done, 0u);
  node.folder.write("open", "");
  ASSERT_TRUE(node.until([&] { return node.registry.count(ServiceStatus::failed) == 5; }));

  const std::string compiled = node.folder.read("compiled");
  EXPECT_TRUE(compiled.starts_with(first + "\nnew text\ne\n") ||
              compiled.starts_with(first + "\ne\nnew text\n"))
      << compiled;
  EXPECT_EQ(std::ranges::count(compiled, '\n'), 5) << "the old text was not compiled: " << compiled;
  EXPECT_EQ(node.registry.folder_reports().compiling().total, 0u);
}

}  // namespace
}  // namespace p2p
