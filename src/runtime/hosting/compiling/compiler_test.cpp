#include "hosting/compiling/compiler.hpp"

#include <gtest/gtest.h>

#include "hosting/temp_folder_kit_test.hpp"

namespace p2p {
namespace {

/// Uses other programs instead of a compiler, because only the way they are run is tested.
class CompilerTest : public testing::Test {
 protected:
  CompileTask task(const std::string& service, std::vector<Arguments> commands) {
    std::filesystem::create_directories(folder.path(service + "/tmp"));
    return {service, std::move(commands), folder.path(), folder.path(service)};
  }
  /// Runs the loop until `so` returns true, for at most half a minute.
  bool until(const std::function<bool()>& so) {
    const Instant end = clock.now() + std::chrono::seconds(30);
    while (!so() && clock.now() < end) {
      loop.post_at(clock.now() + std::chrono::milliseconds(2), [this] { loop.stop(); });
      loop.run();
    }
    return so();
  }
  Compiler::Done note(const std::string& service) {
    return [this, service](CompileResult end) {
      events.push_back(service + " ended " + std::to_string(end.commands_run) +
                       (end.error.empty() ? "" : ": " + end.error));
    };
  }
  Job start(const std::string& service) {
    return [this, service] { events.push_back(service + " started"); };
  }

  TempFolder folder;
  SystemClock clock;
  Loop loop{clock, nullptr};
  std::vector<std::string> events;
};

using Events = std::vector<std::string>;

TEST_F(CompilerTest, runs_commands_one_after_another_until_one_fails) {
  Compiler compiler(loop, {});
  const std::vector<Arguments> commands{
      {"sh", "-c", "echo one; echo error >&2"}, {"sh", "-c", "exit 3"}, {"sh", "-c", "echo never"}};
  compiler.compile(task("a", commands), start("a"), note("a"));
  ASSERT_TRUE(until([&] { return events.size() == 2; }));
  EXPECT_EQ(events, (Events{"a started", "a ended 2: the compiler exited with code 3"}));
  EXPECT_EQ(folder.read("a/output-0"), "one\nerror\n");
  EXPECT_FALSE(std::filesystem::exists(folder.path("a/output-2")));
}

TEST_F(CompilerTest, builds_run_one_at_a_time) {
  Compiler compiler(loop, {});
  compiler.compile(task("a", {{"true"}}), start("a"), note("a"));
  compiler.compile(task("b", {{"true"}}), start("b"), note("b"));
  EXPECT_EQ(events, (Events{"a started"}));
  ASSERT_TRUE(until([&] { return events.size() == 4; }));
  EXPECT_LT(std::find(events.begin(), events.end(), "a started"),
            std::find(events.begin(), events.end(), "b started"));
}

TEST_F(CompilerTest, as_many_builds_run_as_the_machine_has_room_for) {
  int cores = 2;
  Compiler compiler(loop, {"clang++-19", std::chrono::seconds(30), 0,
                           [&] { return MachineLoad{cores, static_cast<double>(cores), 0, 64ULL << 30}; }});
  for (const char* name : {"a", "b", "c", "d"})
    compiler.compile(task(name, {{"sleep", "1000"}}), start(name), note(name));
  EXPECT_EQ(events, (Events{"a started", "b started"}));
  EXPECT_TRUE(compiler.is_waiting("c"));
  EXPECT_FALSE(compiler.is_waiting("a"));
  cores = 4;  // other work has ended
  ASSERT_TRUE(until([&] { return events.size() == 4; }));
}

TEST_F(CompilerTest, the_most_urgent_build_starts_next) {
  Compiler compiler(loop, {});
  const auto with_urgency = [&](const std::string& name, int urgency) {
    CompileTask made = task(name, {{"true"}});
    made.urgency = [urgency] { return urgency; };
    compiler.compile(std::move(made), start(name), {});
  };
  with_urgency("first", 0);
  with_urgency("crowd-1", 0);
  with_urgency("crowd-2", 0);
  with_urgency("changed", 2);
  ASSERT_TRUE(until([&] { return events.size() == 4; }));
  EXPECT_EQ(events, (Events{"first started", "changed started", "crowd-1 started", "crowd-2 started"}));
}

TEST_F(CompilerTest, what_fails_or_speaks_of_the_precompiled_header_runs_again_without) {
  Compiler compiler(loop, {});
  const std::string program = folder.path("program");
  folder.write("program",
               "#!/bin/sh\necho \"$*\" >> runs; [ $1 = -include-pch ] || exit 0\n"
               "case $3 in fails) exit 1;; speaks) echo in /x/.sdk/y.hpp;; esac\n");
  std::filesystem::permissions(program, std::filesystem::perms::owner_all);
  CompileTask made =
      task("a", {{program, "fails"}, {program, "speaks"}, {program, "works"}, {program, "none"}});
  made.header = [](std::size_t command) { return command < 3 ? "h.pch" : std::string(); };
  compiler.compile(std::move(made), start("a"), note("a"));
  ASSERT_TRUE(until([&] { return events.size() == 2; }));
  EXPECT_EQ(events[1], "a ended 4");
  EXPECT_EQ(
      folder.read("runs"),
      "-include-pch h.pch fails\nfails\n-include-pch h.pch speaks\nspeaks\n-include-pch h.pch works\nnone\n");
  EXPECT_EQ(folder.read("a/output-1"), "");
}

TEST_F(CompilerTest, a_cancelled_build_is_killed_and_the_next_one_starts) {
  Compiler compiler(loop, {});
  compiler.compile(task("a", {{"sleep", "1000"}}), start("a"), note("a"));
  compiler.compile(task("b", {{"true"}}), start("b"), note("b"));
  compiler.cancel("a");
  ASSERT_TRUE(until([&] { return events.size() == 3; }));
  EXPECT_EQ(events, (Events{"a started", "b started", "b ended 1"}));
}

TEST_F(CompilerTest, the_time_limit_covers_all_commands_of_a_build) {
  Compiler compiler(loop, {"clang++-19", std::chrono::milliseconds(50), 1});
  compiler.compile(task("a", {{"true"}, {"sleep", "1000"}}), start("a"), note("a"));
  ASSERT_TRUE(until([&] { return events.size() == 2; }));
  EXPECT_TRUE(events[1].ends_with("the compiler was stopped: it took longer than 0 s")) << events[1];
}

TEST_F(CompilerTest, runs_with_a_clean_environment_and_resource_limits) {
  Compiler compiler(loop, {});
  compiler.compile(task("a", {{"sh", "-c", "env | sort; ulimit -d; nice"}}), start("a"), note("a"));
  ASSERT_TRUE(until([&] { return events.size() == 2; }));
  const std::string temporary = folder.path("a/tmp");
  const std::string output = folder.read("a/output-0");
  EXPECT_NE(output.find("\n2097152\n10\n"), std::string::npos) << output;
  for (const char* name : {"PATH=", "LANG=C", "CCACHE_DISABLE=1"})
    EXPECT_NE(output.find(name), std::string::npos) << output;
  EXPECT_NE(output.find("TMPDIR=" + temporary + '\n'), std::string::npos) << output;
  EXPECT_EQ(output.find("ASAN"), std::string::npos) << output;
}

TEST_F(CompilerTest, its_version_is_read_once_and_a_missing_compiler_is_named) {
  Compiler missing(loop, {"no-such-compiler", std::chrono::seconds(1), 1});
  std::string result;
  missing.version([&](const HostingResult<std::string>& version) {
    result = version ? *version : version.error().text();
  });
  EXPECT_EQ(result,
            "compile: no compiler (no-such-compiler not found); install it, or provide a compiled .so");
  Compiler compiler(loop, {});
  std::string first, second;
  compiler.version([&](const HostingResult<std::string>& version) { first = version.value_or("none"); });
  ASSERT_TRUE(until([&] { return !first.empty(); }));
  EXPECT_NE(first.find("clang version 19"), std::string::npos) << first;
  compiler.version([&](const HostingResult<std::string>& version) { second = version.value_or("none"); });
  EXPECT_EQ(second, first) << "cached by now: returned at once";
}

}  // namespace
}  // namespace p2p
