#include "hosting/compiling/sdk_header.hpp"

#include <gtest/gtest.h>

#include "hosting/services_folder_kit_test.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

TEST(SdkHeader, is_used_by_sources_that_include_it_first) {
  EXPECT_TRUE(begins_with_sdk_header("#include <p2p/service.hpp>\n"));
  EXPECT_TRUE(begins_with_sdk_header(
      "// greets\n/* and\n more */\n\n  # include \"p2p/service.hpp\"  // sdk\nint a;"));
  for (const char* other :
       {"", "#define NDEBUG\n#include <p2p/service.hpp>\n", "#include <string>\n#include <p2p/service.hpp>\n",
        "#pragma pack(1)\n#include <p2p/service.hpp>\n", "// goes on \\\n#include <p2p/service.hpp>\n",
        "/* #include <p2p/service.hpp>\n", "#include <p2p/value.hpp>\n", "#if 0\n#include <p2p/service.hpp>"})
    EXPECT_FALSE(begins_with_sdk_header(other)) << other;
}

class SdkHeaderTest : public testing::Test {
 protected:
  /// As the compiler leaves it, made of one header.
  std::shared_ptr<const SdkHeader> make(const std::string& bytes) {
    const std::string work = *store.create_work_folder(std::string(sdk_header_folder), 1);
    EXPECT_TRUE(write_sdk_header_source(store, "key"));
    std::ofstream(work + '/' + std::string(sdk_header_name)) << bytes;
    std::ofstream(work + '/' + dependency_name(0)) << "sdk.pch: " << folder.path("include/sys/types.h\n");
    return keep_sdk_header(store, "key", work);
  }

  TempFolder folder;
  BuildStore store{folder.path("state")};
};

TEST_F(SdkHeaderTest, is_found_as_long_as_it_is_whole_and_its_headers_are_the_same) {
  EXPECT_EQ(find_sdk_header(store, "key"), nullptr);
  folder.write("include/sys/types.h", "int a;");
  const auto header = make("precompiled");
  ASSERT_NE(header, nullptr);
  EXPECT_EQ(find_sdk_header(store, "key")->file, header->file);
  EXPECT_EQ(find_sdk_header(store, "other"), nullptr);

  fs::resize_file(header->file, 4);
  EXPECT_EQ(find_sdk_header(store, "key"), nullptr) << "truncated";
  ASSERT_NE(make("precompiled"), nullptr);
  EXPECT_NE(find_sdk_header(store, "key"), nullptr);

  folder.write("include/sys/types.h", "long a;");
  EXPECT_EQ(find_sdk_header(store, "key"), nullptr) << "a header has changed";
  ASSERT_NE(make("precompiled again"), nullptr);
  folder.write("state/build/.sdk/key.d", "nonsense\n");
  EXPECT_EQ(find_sdk_header(store, "key"), nullptr);
}

TEST_F(SdkHeaderTest, what_another_node_makes_at_the_same_time_does_no_harm) {
  folder.write("include/sys/types.h", "int a;");
  const auto ours = make("one"), theirs = make("two");
  EXPECT_TRUE(fs::exists(ours->file)) << "services may be using it";
  EXPECT_EQ(find_sdk_header(store, "key")->file, theirs->file);
  const auto time = fs::last_write_time(*write_sdk_header_source(store, "key"));
  fs::remove(folder.path("state/build/.sdk/key.hpp"));
  EXPECT_EQ(fs::last_write_time(*write_sdk_header_source(store, "key")), time) << "the compiler compares it";
}

TEST_F(SdkHeaderTest, is_not_used_when_a_service_has_a_header_of_the_same_name) {
  folder.write("include/sys/types.h", "int a;");
  const auto header = make("precompiled");
  const auto hides = [&](const std::string& file) {
    folder.write("services/" + file, "int b;");
    const std::string name = file.substr(0, file.find('/'));
    const auto listing = list_service(folder.path("services"), name);
    return header->is_hidden_by(*Snapshot::of_sources(folder.path("services"), listing));
  };
  EXPECT_FALSE(hides("hello/types.h"));
  EXPECT_TRUE(hides("sys/types.h"));
}

/// A node whose compiler is a script that writes its arguments to `runs` first.
class SdkHeaderOfNode : public testing::Test {
 protected:
  void start_with_three_services(const std::string& script) {
    node.folder.write("compiler", "#!/bin/sh\necho \"$*\" >> " + node.folder.path("runs") + "\n" + script +
                                      "exec clang++-19 \"$@\"\n");
    fs::permissions(node.folder.path("compiler"), fs::perms::owner_all);
    node.settings.compiler = node.folder.path("compiler");
    node.put("a/main.cpp", saying("a"));
    for (const char* name : {"b", "c"})  // quickly compiled
      node.put(std::string(name) + "/main.cpp", "#include <p2p/service.hpp>\n");
    node.start();
    ASSERT_TRUE(node.until_status("a", "running")) << node.reason_of("a");
    ASSERT_TRUE(node.until_status("b", "failed"));
    ASSERT_TRUE(node.until_status("c", "failed"));
  }
  /// The log of the service's failed build.
  std::string build_log(const std::string& service) {
    return node.folder.read("state/" + node.registry.describe(service)["reason"]["log"].as_string());
  }
  TestNode node;
};

TEST_F(SdkHeaderOfNode, serves_all_services_and_changes_no_message) {
  start_with_three_services({});
  ASSERT_TRUE(node.until([&] { return node.log.has("precompiled the SDK header"); })) << node.log.text();

  node.folder.write("runs", "");
  node.put("d/main.cpp", saying("d"));
  ASSERT_TRUE(node.until_status("d", "running")) << node.reason_of("d");
  EXPECT_EQ(node.call("d", "say"), "d");
  const std::string run = node.folder.read("runs");
  EXPECT_TRUE(run.starts_with("-include-pch ") && std::ranges::count(run, '\n') == 1) << run;
  for (const auto& file : fs::directory_iterator(node.folder.path("state/build/d"))) {
    const std::string text = node.folder.read("state/build/d/" + file.path().filename().string());
    if (file.path().extension() == ".d") EXPECT_EQ(text.find("/.sdk/"), std::string::npos) << text;
  }

  // An error inside the SDK's templates, which names the place of each #include.
  std::string wrong = saying("e");
  wrong.replace(wrong.find("std::string> say() { co_return"), 30, "void*> say() { co_return (void*)");
  node.put("e/main.cpp", wrong);
  node.put("f/main.cpp", "int first;\n" + wrong);  // compiled without the header
  ASSERT_TRUE(node.until_status("e", "failed"));
  ASSERT_TRUE(node.until_status("f", "failed"));
  const std::string with = build_log("e"), without = build_log("f");
  EXPECT_NE(with.find("In file included from e/main.cpp:1:"), std::string::npos) << with;
  EXPECT_EQ(with.find("-pch"), std::string::npos);
  EXPECT_EQ(std::ranges::count(with, '\n'), std::ranges::count(without, '\n'));
}

TEST_F(SdkHeaderOfNode, services_are_compiled_without_it_when_it_cannot_be_made) {
  start_with_three_services("case \"$*\" in *c++-header*) echo no; exit 1;; esac\n");
  ASSERT_TRUE(node.until([&] { return node.log.has("header cannot be precompiled"); })) << node.log.text();
  for (const char* name : {"d", "e", "f"}) {
    node.put(std::string(name) + "/main.cpp", "#include <p2p/service.hpp>\n");
    ASSERT_TRUE(node.until_status(name, "failed"));
  }
  EXPECT_EQ(node.log.count("header cannot be precompiled"), 1u) << node.log.text();
}

}  // namespace
}  // namespace p2p
