#include <fcntl.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include "hosting/services_folder_kit_test.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

/// Its compiler has read the SDK's headers beforehand, which is most of the time that a small service takes.
struct QuickNode : TestNode {
  QuickNode() { settings.compiler = P2P_TEST_SDK_INCLUDE "/../../../tests/testbed/local/quick_compiler.py"; }
};

TEST(ServicesFolder, a_source_is_compiled_changed_broken_and_removed_while_calls_continue) {
  QuickNode node;
  node.start();
  ASSERT_TRUE(node.until([&] { return node.services->first_scan_done(); }));

  node.put("greeter/main.cpp", saying("one"));
  ASSERT_TRUE(node.until_status("greeter", "running")) << node.log.text();
  EXPECT_EQ(node.call("greeter", "say"), "one");
  EXPECT_TRUE(node.log.has("INFO | Hosting | compiling greeter")) << node.log.text();
  EXPECT_TRUE(node.log.has("greeter compiled in ")) << node.log.text();

  const auto first = node.generation("greeter");
  node.put("greeter/main.cpp", saying("two"));
  ASSERT_TRUE(node.until_newer("greeter", first)) << node.log.text();
  EXPECT_EQ(node.call("greeter", "say"), "two");

  node.put("greeter/main.cpp", saying("three") + "\nint broken() { return nothing; }\n");
  ASSERT_TRUE(node.until_update_refused("greeter")) << node.log.text();
  const Value reason = node.registry.describe("greeter")["update"]["reason"];
  EXPECT_EQ(reason["step"].as_string(), "compile");
  EXPECT_EQ(reason["file"].as_string(), "greeter/main.cpp");
  EXPECT_EQ(reason["line"].as_int(), 9);
  EXPECT_EQ(reason["message"].as_string(), "use of undeclared identifier 'nothing'");
  const std::string log = node.folder.read("state/" + reason["log"].as_string());
  EXPECT_NE(log.find("-fvisibility=hidden"), log.npos) << log;
  EXPECT_NE(log.find("greeter/main.cpp:9:23: error: use of undeclared identifier"), log.npos) << log;
  EXPECT_EQ(node.call("greeter", "say"), "two");
  EXPECT_EQ(node.status("greeter"), "running");

  // The earlier version is already built.
  const auto compiled = node.log.count("compiling greeter");
  const auto second = node.generation("greeter");
  node.put("greeter/main.cpp", saying("one"));
  ASSERT_TRUE(node.until_newer("greeter", second)) << node.log.text();
  EXPECT_EQ(node.call("greeter", "say"), "one");
  EXPECT_EQ(node.log.count("compiling greeter"), compiled);
  EXPECT_TRUE(node.registry.describe("greeter")["update"].is_null());

  node.take_out("greeter");
  ASSERT_TRUE(node.until_status("greeter", "none")) << node.log.text();
  EXPECT_TRUE(node.until([&] { return node.unloaded(); }));
  EXPECT_EQ(node.registry.versions().leaked(), 0u) << node.log.text();
}

TEST(ServicesFolder, a_service_runs_on_while_its_program_is_briefly_missing) {
  QuickNode node;
  node.settings.missing_grace = std::chrono::minutes(10);
  node.put("greeter/main.cpp", saying("one"));
  node.start();
  ASSERT_TRUE(node.until_status("greeter", "running")) << node.log.text();
  const auto move = [&](const std::string& from, const std::string& to) {
    fs::rename(node.settings.services_dir + from, node.settings.services_dir + to);
  };
  move("/greeter/main.cpp", "/greeter/x");
  ASSERT_TRUE(node.until(
      [&] { return node.log.has("greeter: its main.cpp is missing; the service keeps running"); }));
  EXPECT_EQ(node.call("greeter", "say"), "one");
  auto before = node.generation("greeter");
  node.put("greeter/main.cpp", saying("two"));
  ASSERT_TRUE(node.until_newer("greeter", before)) << node.log.text();

  move("/greeter", "/old.greeter");
  ASSERT_TRUE(
      node.until([&] { return node.log.has("greeter: its folder is missing; the service keeps running"); }));
  EXPECT_EQ(node.call("greeter", "say"), "two");
  before = node.generation("greeter");
  node.put("new.greeter/main.cpp", saying("three"));
  move("/new.greeter", "/greeter");
  ASSERT_TRUE(node.until_newer("greeter", before)) << node.log.text();
  EXPECT_EQ(node.call("greeter", "say"), "three");
}

TEST(ServicesFolder, a_deployed_version_is_loaded_once_whoever_notices_it_first) {
  QuickNode node;
  node.put("greeter/main.cpp", saying("one"));
  node.start();
  ASSERT_TRUE(node.until_status("greeter", "running")) << node.log.text();
  const auto install = [&](const std::string& word) {
    node.folder.write("next/main.cpp", saying(word));
    node.folder.write("next/.deployed", "{}");
    ASSERT_EQ(::renameat2(AT_FDCWD, node.folder.path("next").c_str(), AT_FDCWD,
                          node.folder.path("services/greeter").c_str(), RENAME_EXCHANGE),
              0);
    fs::remove_all(node.folder.path("next"));
  };
  const auto finish = [&] {
    EXPECT_TRUE(node.services->load_installed("greeter"));
    EXPECT_TRUE(node.until(
        [&] { return !node.services->is_busy("greeter") && node.registry.find("greeter")->is_idle(); }));
    return node.log.count("loading greeter");
  };
  const auto first = node.generation("greeter");
  install("two");
  ASSERT_TRUE(node.until_newer("greeter", first)) << node.log.text();
  EXPECT_EQ(finish(), 2U) << "the watcher was first";
  install("one");
  EXPECT_EQ(finish(), 3U) << "the deployment was first";
  EXPECT_EQ(node.call("greeter", "say"), "one");
  install("one");
  EXPECT_EQ(finish(), 4U) << "a version may differ in files that are not code";
}

TEST(ServicesFolder, a_config_map_of_kubernetes_is_loaded_and_followed) {
  QuickNode node;
  const std::string volume = node.settings.services_dir + "/greeter/";
  node.put("greeter/..1/main.cpp", saying("one"));
  node.put("greeter/..2/main.cpp", saying("two"));
  fs::create_symlink("..1", volume + "..data");
  fs::create_symlink("..data/main.cpp", volume + "main.cpp");
  node.start();
  ASSERT_TRUE(node.until_status("greeter", "running")) << node.log.text();
  EXPECT_EQ(node.call("greeter", "say"), "one");
  const auto before = node.generation("greeter");
  fs::create_symlink("..2", volume + "..data_tmp");
  fs::rename(volume + "..data_tmp", volume + "..data");
  ASSERT_TRUE(node.until_newer("greeter", before)) << node.log.text();
  EXPECT_EQ(node.call("greeter", "say"), "two");
}

TEST(ServicesFolder, a_program_that_stays_away_is_named) {
  QuickNode node;
  node.put("greeter/main.cpp", saying("one"));
  node.put("greeter/notes.md", "");
  node.start();
  ASSERT_TRUE(node.until_status("greeter", "running")) << node.log.text();
  node.take_out("greeter/main.cpp");
  ASSERT_TRUE(node.until_status("greeter", "failed")) << node.log.text();
  EXPECT_EQ(node.reason_of("greeter"), "load: main.cpp is missing: put it back, or remove the folder");
  node.services->rescan();
  node.put("greeter/main.cpp", saying("two"));
  ASSERT_TRUE(node.until_status("greeter", "running")) << node.log.text();
  node.take_out("greeter");
  ASSERT_TRUE(node.until_status("greeter", "none")) << node.log.text();
}

TEST(ServicesFolder, an_update_that_met_a_full_disk_is_loaded_once_there_is_room) {
  if (::unshare(CLONE_NEWNS) != 0 || ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0)
    GTEST_SKIP() << "mounting a disk of a known size needs root";
  QuickNode node;  // its threads see the disk, too
  const std::string& state = node.settings.state_dir;
  ASSERT_EQ(::mount("small", state.c_str(), "tmpfs", 0, "size=64m,mode=700"), 0);
  node.put("greeter/main.cpp", saying("one"));
  node.start();
  ASSERT_TRUE(node.until_status("greeter", "running")) << node.log.text();

  // Either the sources do not fit, or what the compiler writes.
  for (const auto& [room, word] : {std::pair(0U, "two"), std::pair(64U * 1024, "three")}) {
    const auto before = node.generation("greeter");
    const int ballast = ::open((state + "/ballast").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    ASSERT_EQ(::posix_fallocate(ballast, 0, static_cast<off_t>(fs::space(state).available - room)), 0);
    ::close(ballast);
    node.put("greeter/main.cpp", saying(word));
    ASSERT_TRUE(node.until_update_refused("greeter")) << node.log.text();
    EXPECT_EQ(
        node.registry.describe("greeter")["update"]["reason"]["message"].as_string(),
        "the state directory cannot be written: No space left on device; retrying until the error clears");
    EXPECT_NE(node.call("greeter", "say"), word);
    fs::remove(state + "/ballast");
    ASSERT_TRUE(node.until_newer("greeter", before)) << node.log.text();
    EXPECT_EQ(node.call("greeter", "say"), word);
    EXPECT_TRUE(node.registry.describe("greeter")["update"].is_null());
  }
  node.take_out("greeter");
  ASSERT_TRUE(node.until_status("greeter", "none")) << node.log.text();
  EXPECT_TRUE(node.until([&] { return node.unloaded(); }));
  EXPECT_EQ(::umount2(state.c_str(), MNT_DETACH), 0);
}

TEST(ServicesFolder, a_restarted_node_compiles_only_what_changed) {
  TestNode first;
  std::string user = saying("x");
  user.replace(user.find("\"x\""), 3, "word()");
  first.put("kept/main.cpp", "const char* word();\n" + user);
  first.put("kept/word.cpp", "const char* word() { return \"kept\"; }\n");
  first.start();
  ASSERT_TRUE(first.until_status("kept", "running")) << first.log.text();
  first.services->stop();
  TestNode second;
  second.settings.services_dir = first.settings.services_dir;
  second.settings.state_dir = first.settings.state_dir;
  second.start();
  ASSERT_TRUE(second.until_status("kept", "running")) << second.log.text();
  EXPECT_EQ(second.call("kept", "say"), "kept");
  EXPECT_FALSE(second.log.has("compiling")) << second.log.text();
}

TEST(ServicesFolder, a_change_during_a_build_starts_another_build) {
  QuickNode node;
  node.put("moving/main.cpp", saying("old"));
  node.start();
  ASSERT_TRUE(node.until([&] { return node.log.has("compiling moving"); })) << node.log.text();
  node.put_whole("moving/main.cpp", saying("new"));
  ASSERT_TRUE(node.until_status("moving", "running")) << node.log.text();
  const auto before = node.generation("moving");
  const std::string output = node.call("moving", "say");
  if (node.generation("moving") == before) EXPECT_EQ(output, "old");
  EXPECT_TRUE(node.until([&] { return node.log.count("moving compiled in") == 2; })) << node.log.text();
  ASSERT_TRUE(node.until_newer("moving", before)) << node.log.text();
  EXPECT_EQ(node.call("moving", "say"), "new");
}

TEST(ServicesFolder, a_service_removed_during_its_build_is_never_loaded) {
  QuickNode node;
  node.put("fleeting/main.cpp", saying("never"));
  node.start();
  ASSERT_TRUE(node.until([&] { return node.log.has("compiling fleeting"); })) << node.log.text();
  node.take_out("fleeting");
  ASSERT_TRUE(node.until_status("fleeting", "none")) << node.log.text();
  EXPECT_FALSE(node.log.has("reloaded"));
  EXPECT_FALSE(node.log.has("1 method,")) << node.log.text();
}

TEST(ServicesFolder, a_changed_contract_rebuilds_those_that_include_it) {
  QuickNode node;
  std::string user = saying("x");
  user.replace(user.find("\"x\""), 3, "word()");
  node.put("user/main.cpp", "#include <words/api.hpp>\n" + user);
  node.start();
  ASSERT_TRUE(node.until_status("user", "failed")) << node.log.text();
  EXPECT_EQ(node.reason_of("user"), "compile: 'words/api.hpp' file not found");

  node.put_whole("words/api.hpp", "inline const char* word() { return \"first\"; }\n");
  ASSERT_TRUE(node.until_status("user", "running")) << node.log.text();
  EXPECT_EQ(node.call("user", "say"), "first");

  const auto before = node.generation("user");
  node.put_whole("words/api.hpp", "inline const char* word() { return \"second\"; }\n");
  ASSERT_TRUE(node.until_newer("user", before)) << node.log.text();
  EXPECT_EQ(node.call("user", "say"), "second");
}

TEST(ServicesFolder, a_source_that_is_still_being_written_is_not_compiled) {
  QuickNode node;
  node.start();
  ASSERT_TRUE(node.until([&] { return node.services->first_scan_done(); }));
  fs::create_directory(node.settings.services_dir + "/slow");
  // The first part is valid by itself, but must not be loaded before the rest has arrived.
  const std::string first = saying("half");
  const int file =
      ::open((node.settings.services_dir + "/slow/main.cpp").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
  ASSERT_GE(file, 0);
  ASSERT_TRUE(node.until_status("slow", "none") &&
              node.until([&] { return ::write(file, first.data(), first.size()) > 0; }));
  const Instant quiet_twice = node.clock.now() + 2 * ServicesFolder::settle_time;
  ASSERT_TRUE(
      node.until([&] { return node.clock.now() > quiet_twice && node.status("slow") == "starting"; }));
  EXPECT_FALSE(node.log.has("compiling")) << node.log.text();

  const std::string second = "static_assert(__cplusplus < 0, \"the whole file\");\n";
  ASSERT_EQ(::write(file, second.data(), second.size()), static_cast<ssize_t>(second.size()));
  ::close(file);
  ASSERT_TRUE(node.until_status("slow", "failed")) << node.log.text();
  EXPECT_NE(node.reason_of("slow").find("the whole file"), std::string::npos) << node.reason_of("slow");
}

TEST(ServicesFolder, a_source_without_EXPORT_SERVICE_says_so) {
  QuickNode node;
  node.put("silent/main.cpp", "int answer = 42;\n");
  node.start();
  ASSERT_TRUE(node.until_status("silent", "failed")) << node.log.text();
  EXPECT_EQ(node.reason_of("silent"), "load: no EXPORT_SERVICE; add EXPORT_SERVICE(YourClass) to the source");
}

TEST(ServicesFolder, a_compiler_that_takes_too_long_is_stopped) {
  QuickNode node;
  node.settings.compile_timeout = std::chrono::milliseconds(1);
  node.put("long/main.cpp", saying("x"));
  node.start();
  ASSERT_TRUE(node.until_status("long", "failed")) << node.log.text();
  EXPECT_TRUE(node.reason_of("long").starts_with("compile: the compiler was stopped: it took longer than"))
      << node.reason_of("long");
}

TEST(ServicesFolder, a_service_whose_folder_gets_another_name_serves_on) {
  QuickNode node;
  node.settings.missing_grace = std::chrono::milliseconds(0);
  std::string program = saying("one");
  program.insert(program.find("  SERVICE_METHOD"), "  static constexpr auto SERVICE_NAME = \"greeter\";\n");
  node.put("greeter/main.cpp", program);
  node.start();
  ASSERT_TRUE(node.until_status("greeter", "running")) << node.log.text();
  fs::rename(node.settings.services_dir + "/greeter", node.settings.services_dir + "/welcome");
  ASSERT_TRUE(node.until([&] {
    return node.log.has("greeter: 3 methods, 3 public, from the folder welcome");
  })) << node.log.text();
  EXPECT_EQ(node.call("greeter", "say"), "one");
}

TEST(ServicesFolder, folders_without_a_service_are_ignored) {
  QuickNode node;
  node.put("system/main.cpp", saying("x"));
  node.put("examples/hello/main.cpp", saying("x"));
  node.put(".hidden/main.cpp", saying("x"));
  node.put("old.bak/main.cpp", saying("x"));
  node.put("Wrong Name/main.cpp", saying("x"));
  node.put("notes/README.md", "nothing to run");
  node.start();
  ASSERT_TRUE(node.until([&] { return node.services->first_scan_done(); }));
  EXPECT_EQ(node.registry.describe().size(), 0u) << node.log.text();
  EXPECT_TRUE(node.log.has("DEBUG | Hosting | the folder named system is ignored")) << node.log.text();
  EXPECT_TRUE(node.log.has("WARN | Hosting | Wrong Name: not a valid name for a service")) << node.log.text();
}

TEST(ServicesFolder, a_script_for_nodejs_without_its_setting_is_not_ignored_silently) {
  TestNode node;
  node.put("shop/main.mjs", "");
  node.start();
  const char* warning =
      "WARN | Hosting | shop is ignored, because it has no service.toml; to run main.mjs, add";
  EXPECT_TRUE(node.until([&] { return node.log.has(warning); })) << node.log.text();
  EXPECT_EQ(node.status("shop"), "none");
}

TEST(ServicesFolder, what_belongs_to_no_service_is_named_at_once) {
  TestNode node;
  const std::string& services = node.settings.services_dir;
  node.start();
  ASSERT_TRUE(node.until([&] { return node.services->first_scan_done(); }));
  const auto problems = [&] { return node.registry.folder_reports().folder_problems(); };
  node.put("hello world/main.py", "");
  ASSERT_TRUE(node.until([&] { return problems().size() == 1; }));
  EXPECT_EQ(problems()[0], "hello world: not a valid name for a service; run: mv '" + services +
                               "/hello world' " + services + "/hello_world");
  EXPECT_TRUE(node.log.has("WARN | Hosting | hello world: not a valid name")) << node.log.text();
  node.take_out("hello world");
  node.put("main.py", "");
  ASSERT_TRUE(
      node.until([&] { return problems().size() == 1 && problems()[0].starts_with(services + "/main.py"); }));
  node.take_out("main.py");
  EXPECT_TRUE(node.until([&] { return problems().empty(); }));
}

TEST(ServicesFolder, services_run_on_while_a_link_above_them_leads_nowhere) {
  QuickNode node;
  node.folder.write("releases/1/greeter/main.cpp", saying("one"));
  fs::create_symlink("releases/1", node.folder.path("current"));
  node.settings.services_dir = node.folder.path("current");
  node.start();
  ASSERT_TRUE(node.until_status("greeter", "running")) << node.log.text();
  fs::create_symlink("releases/5", node.folder.path("next"));
  fs::rename(node.folder.path("next"), node.folder.path("current"));
  ASSERT_TRUE(
      node.until([&] { return node.log.has("current is a symbolic link to releases/5, which does not"); }));
  EXPECT_EQ(node.registry.folder_reports().folder_problems().size(), 1U);
  EXPECT_EQ(node.call("greeter", "say"), "one");
  const auto before = node.generation("greeter");
  node.folder.write("new/greeter/main.cpp", saying("five"));
  fs::rename(node.folder.path("new"), node.folder.path("releases/5"));
  node.services->rescan();
  ASSERT_TRUE(node.until_newer("greeter", before)) << node.log.text();
  EXPECT_TRUE(node.registry.folder_reports().folder_problems().empty());
}

TEST(ServicesFolder, a_file_with_nearly_the_right_name_is_shown_as_a_problem_with_its_fix) {
  TestNode node;
  node.put("lost/Main.py", "");
  node.put("named/host.js", "");
  node.put("named/Service.toml", "");
  node.start();
  ASSERT_TRUE(node.until_status("lost", "failed")) << node.log.text();
  EXPECT_NE(node.reason_of("lost").find("Main.py is ignored: rename it to main.py"), std::string::npos);
  EXPECT_EQ(node.registry.describe("named")["problem"],
            Value("Service.toml is ignored: rename it to service.toml"));
  EXPECT_TRUE(node.log.has("WARN | Hosting | named: Service.toml is ignored")) << node.log.text();
}

}  // namespace
}  // namespace p2p
