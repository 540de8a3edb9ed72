#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "hosting/services_folder_kit_test.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

/// Compiles a library without includes, which is fast.
std::string library_from(TestNode& node, const std::string& text) {
  node.folder.write("c/source.c", text);
  std::optional<ChildResult> result;
  ChildSpec spec;
  spec.argv = {"clang++-19",
               "-x",
               "c",
               "-shared",
               "-fPIC",
               "-o",
               node.folder.path("c/out.so"),
               node.folder.path("c/source.c")};
  spec.environment = {"PATH=/usr/local/bin:/usr/bin:/bin"};
  const auto child = ChildProcess::start(node.loop, spec, [&](ChildResult end) { result = std::move(end); });
  EXPECT_TRUE(child.has_value());
  EXPECT_TRUE(node.until([&] { return result.has_value(); }));
  EXPECT_TRUE(result && result->ok()) << (result ? result->output : "");
  return node.folder.read("c/out.so");
}

/// A library of a service that says "built", named by its folder.
class ServicesFolderWithLibrary : public testing::Test {
 protected:
  static void SetUpTestSuite() {
    TestNode node;
    node.put("built/main.cpp", saying("built"));
    node.start();
    ASSERT_TRUE(node.until_status("built", "running")) << node.log.text();
    library = node.built_library("built");
    ASSERT_FALSE(library.empty());
  }
  static inline std::string library;  // NOLINT: what the tests share
  TestNode node;
};

TEST_F(ServicesFolderWithLibrary, a_library_is_loaded_replaced_and_unloaded) {
  node.start();
  ASSERT_TRUE(node.until([&] { return node.services->first_scan_done(); }));
  node.put("ready/ready.so", library);
  ASSERT_TRUE(node.until_status("ready", "running")) << node.log.text();
  EXPECT_EQ(node.call("ready", "say"), "built");
  EXPECT_FALSE(node.log.has("compiling"));

  // An additional byte at the end: a different file with the same code.
  const auto first = node.generation("ready");
  node.put_whole("ready/ready.so", library + '\n');
  ASSERT_TRUE(node.until_newer("ready", first)) << node.log.text();
  EXPECT_EQ(node.call("ready", "say"), "built");

  node.take_out("ready");
  ASSERT_TRUE(node.until_status("ready", "none")) << node.log.text();
  ASSERT_TRUE(node.until([&] { return node.unloaded(); })) << node.log.text();
}

TEST_F(ServicesFolderWithLibrary, an_incompletely_written_library_is_not_loaded) {
  node.start();
  ASSERT_TRUE(node.until([&] { return node.services->first_scan_done(); }));
  fs::create_directory(node.settings.services_dir + "/slow");
  node.put("marker/marker.so", library);  // once it runs, folders created earlier are watched
  ASSERT_TRUE(node.until_status("marker", "running")) << node.log.text();
  const int file =
      ::open((node.settings.services_dir + "/slow/slow.so").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
  ASSERT_GE(file, 0);
  const std::size_t half = library.size() / 2;
  ASSERT_EQ(::write(file, library.data(), half), static_cast<ssize_t>(half));
  const Instant quiet_twice = node.clock.now() + 2 * ServicesFolder::settle_time;
  ASSERT_TRUE(node.until([&] { return node.clock.now() > quiet_twice && node.status("slow") == "starting"; }))
      << node.log.text();
  ASSERT_EQ(::write(file, library.data() + half, library.size() - half),
            static_cast<ssize_t>(library.size() - half));
  ::close(file);
  ASSERT_TRUE(node.until_status("slow", "running")) << node.log.text();
  EXPECT_EQ(node.log.count("ERROR"), 0u) << node.log.text();
}

TEST_F(ServicesFolderWithLibrary, a_broken_library_does_not_replace_one_that_serves) {
  node.put("steady/steady.so", library);
  node.start();
  ASSERT_TRUE(node.until_status("steady", "running")) << node.log.text();
  node.put_whole("steady/steady.so", library.substr(0, library.size() / 2));
  ASSERT_TRUE(node.until_update_refused("steady")) << node.log.text();
  EXPECT_EQ(node.registry.describe("steady")["update"]["reason"]["message"].as_string(),
            "is not a complete library for this machine; copy it again, or rebuild it for this machine");
  EXPECT_EQ(node.call("steady", "say"), "built");
  EXPECT_TRUE(node.log.has("the old version keeps running")) << node.log.text();
}

TEST_F(ServicesFolderWithLibrary, force_load_loads_an_unchanged_service_again) {
  node.put("again/again.so", library);
  node.start();
  ASSERT_TRUE(node.until_status("again", "running")) << node.log.text();
  const auto first = node.generation("again");
  node.services->rescan();
  node.services->force_load("again");
  ASSERT_TRUE(node.until_newer("again", first)) << node.log.text();
}

TEST_F(ServicesFolderWithLibrary, unsafe_permissions_are_refused_with_the_repair_command) {
  node.put("open/open.so", library);
  fs::permissions(node.settings.services_dir + "/open", fs::perms::all);
  node.put("fine/fine.so", library);
  node.start();
  ASSERT_TRUE(node.until_status("open", "failed")) << node.log.text();
  const std::string path = node.settings.services_dir + "/open";
  EXPECT_EQ(node.reason_of("open"),
            "folder: " + path + " is writable by group and others; run: chmod go-w " + path);
  ASSERT_TRUE(node.until_status("fine", "running")) << node.log.text();
  fs::permissions(path, fs::perms::owner_all);
  ASSERT_TRUE(node.until_status("open", "running")) << node.log.text();
}

TEST_F(ServicesFolderWithLibrary, services_in_a_folder_writable_by_others_load_only_after_its_repair) {
  node.put("inside/inside.so", library);
  fs::permissions(node.settings.services_dir, fs::perms::all);
  node.start();
  ASSERT_TRUE(node.until_status("inside", "failed")) << node.log.text();
  EXPECT_NE(node.reason_of("inside").find("chmod go-w " + node.settings.services_dir), std::string::npos);
  fs::permissions(node.settings.services_dir, fs::perms::owner_all);
  ASSERT_TRUE(node.until_status("inside", "running")) << node.log.text();
}

TEST_F(ServicesFolderWithLibrary, the_services_folder_can_be_created_later_and_replaced) {
  fs::remove(node.settings.services_dir);
  node.start();
  ASSERT_TRUE(node.until([&] { return node.services->first_scan_done(); }));
  node.put("early/early.so", library);
  ASSERT_TRUE(node.until_status("early", "running")) << node.log.text();
  fs::rename(node.settings.services_dir, node.folder.path("away"));
  node.put("late/late.so", library);
  ASSERT_TRUE(node.until_status("late", "running")) << node.log.text();
  ASSERT_TRUE(node.until_status("early", "none")) << node.log.text();
}

TEST_F(ServicesFolderWithLibrary, without_inotify_the_scan_finds_what_changed) {
  node.settings.watch = false;
  node.settings.scan_interval = std::chrono::milliseconds(50);
  node.start();
  ASSERT_TRUE(node.until([&] { return node.services->first_scan_done(); }));
  node.put("scanned/scanned.so", library);
  ASSERT_TRUE(node.until_status("scanned", "running")) << node.log.text();
  node.take_out("scanned");
  ASSERT_TRUE(node.until_status("scanned", "none")) << node.log.text();
}

TEST_F(ServicesFolderWithLibrary, without_a_compiler_libraries_still_run_and_sources_say_what_is_missing) {
  node.settings.compiler = "clang++-0";
  node.put("source/main.cpp", saying("x"));
  node.put("library/library.so", library);
  node.start();
  ASSERT_TRUE(node.until_status("library", "running")) << node.log.text();
  ASSERT_TRUE(node.until_status("source", "failed")) << node.log.text();
  EXPECT_EQ(node.reason_of("source"),
            "compile: no compiler (clang++-0 not found); install it, or provide a compiled .so");
}

TEST_F(ServicesFolderWithLibrary, a_folder_that_cannot_be_loaded_has_a_reason) {
  node.put("empty/service.toml", "enabled = true\n");
  node.put("both/main.cpp", saying("x"));
  node.put("both/both.so", library);
  node.put("limited/limited.so", library);
  node.put("limited/service.toml", "isolation = 'in_process'\nlimits = { memory_mib = 100 }\n");
  node.start();
  ASSERT_TRUE(node.until_status("empty", "failed") && node.until_status("both", "failed") &&
              node.until_status("limited", "failed"));
  EXPECT_EQ(node.reason_of("empty"),
            "load: there is nothing to run: add a main.cpp, a main.py, a .so, or a `command` or [program] in "
            "service.toml");
  EXPECT_EQ(
      node.reason_of("both"),
      "load: there are main.cpp and both.so: keep only one of them, or name the one to run as `entry` in "
      "service.toml");
  EXPECT_EQ(node.reason_of("limited"),
            "settings: the keys `limits`, `env`, `start` and `python` apply only to a service that runs in "
            "its own process; remove them, or `isolation = \"in_process\"`");
}

TEST(ServicesFolder, a_library_that_is_no_service_has_a_reason) {
  TestNode node;
  node.put("plain/plain.so", library_from(node, "int answer = 42;\n"));
  const std::string entry =
      "struct entry { unsigned abi, size; const char *sdk, *compiler, *name; void* (*make)(void); void "
      "(*destroy)(void*); };\n"
      "__attribute__((visibility(\"default\"))) const struct entry p2p_plugin_v1 = ";
  node.put("newer/newer.so",
           library_from(node, entry + "{3, sizeof(struct entry), \"2.0.0\", \"x\", 0, 0, 0};\n"));
  node.put("other/other.so", library_from(node, entry + "{2, 8, \"1.0.0\", \"x\", 0, 0, 0};\n"));
  node.put("undefined/undefined.so",
           library_from(node, "int missing(void);\nint call(void) { return missing(); }\n"));
  node.start();
  for (const char* name : {"plain", "newer", "other", "undefined"})
    ASSERT_TRUE(node.until_status(name, "failed")) << name << node.log.text();
  EXPECT_EQ(node.reason_of("plain"), "load: no EXPORT_SERVICE; add EXPORT_SERVICE(YourClass) to the source");
  EXPECT_EQ(node.reason_of("newer"), "load: built for SDK ABI 3, but this node has 2; rebuild it");
  EXPECT_EQ(node.reason_of("other"),
            "load: the library's plugin entry table has 8 bytes, but this node expects 56; rebuild it");
  EXPECT_EQ(node.reason_of("undefined"), "load: undefined/undefined.so: undefined symbol: missing");
  EXPECT_TRUE(node.unloaded());
}

}  // namespace
}  // namespace p2p
