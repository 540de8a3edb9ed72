// The commands of jobs, as the node of a job calls for them.
#include "../job_commands.hpp"

#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>
#include <p2p/error.hpp>
#include <stdlib.h>

#include "../job_script.hpp"
#include "../steady.hpp"

namespace system_service {
namespace {

using Words = std::vector<std::string>;

const Words job_environment = {"PATH=/usr/bin:/bin"};

struct Commands {
  CommandGuard guard{job_environment};
  CommandPool pool{job_environment, guard};
  JobCommands commands{pool};

  void start(const std::string& job, std::string text) {
    commands.start(job, {.arguments = shell_command(std::move(text)), .timeout_ms = no_time_limit_ms}, {});
  }
  /// The output once the command has ended.
  [[nodiscard]] std::string output_of(const std::string& job) const {
    const auto running = commands.find(job);
    const std::int64_t give_up = steady_ns() + 20 * std::int64_t{1'000'000'000};
    while (!running->output->is_finished() && steady_ns() < give_up) std::this_thread::yield();
    return running->output->read(0, 1000).bytes;
  }
};

TEST(JobCommands, keeps_the_output_and_the_end_of_a_command) {
  Commands all;
  all.start("job-1", "echo one; echo two >&2; exit 3");
  EXPECT_EQ(all.output_of("job-1").size(), std::string("one|two|").size());
  EXPECT_EQ(all.commands.find("job-1")->outcome().return_code, 3);
  EXPECT_EQ(all.commands.find("job-2"), nullptr);
}

TEST(JobCommands, ends_a_command_that_is_cancelled) {
  Commands all;
  all.start("job-1", "echo ready; exec sleep 600");
  EXPECT_TRUE(all.commands.cancel("job-1"));
  (void)all.output_of("job-1");
  EXPECT_TRUE(all.commands.find("job-1")->is_cancelled);
  EXPECT_EQ(all.commands.find("job-1")->outcome().end, CommandOutcome::End::stopped);
  EXPECT_FALSE(all.commands.cancel("job-1")) << "it has ended";
  EXPECT_FALSE(all.commands.cancel("job-2"));
}

TEST(JobCommands, a_start_that_arrives_after_its_cancel_is_refused) {
  Commands all;
  EXPECT_FALSE(all.commands.cancel("job-1"));
  EXPECT_THROW(all.start("job-1", "true"), p2p::Error);
  EXPECT_EQ(all.commands.find("job-1"), nullptr);
}

TEST(JobCommands, an_outcome_is_kept_when_many_commands_have_run_since) {
  Commands all;
  for (int i = 0; i < 100; ++i) {
    all.start("job-" + std::to_string(i), "exit 3");
    (void)all.output_of("job-" + std::to_string(i));
  }
  ASSERT_NE(all.commands.find("job-0"), nullptr) << "its start could be repeated";
  EXPECT_EQ(all.commands.find("job-0")->outcome().return_code, 3);
}

TEST(JobCommands, scripts_of_a_node_that_was_killed_are_removed) {
  std::string folder = (std::filesystem::temp_directory_path() / "scripts_XXXXXX").string();
  ASSERT_NE(::mkdtemp(folder.data()), nullptr);
  for (const char* name : {"script-12-1", "script-12-2", "script-123-1", "notes"})
    std::ofstream(folder + '/' + name) << "x";
  remove_old_scripts(folder, "script-123-");
  std::set<std::string> left;
  for (const auto& file : std::filesystem::directory_iterator(folder)) left.insert(file.path().filename());
  EXPECT_EQ(left, (std::set<std::string>{"notes", "script-123-1"}));
  std::filesystem::remove_all(folder);
}

TEST(JobCommands, refuses_more_than_a_few_at_once) {
  Commands all;
  for (std::size_t i = 0; i < CommandPool::max_commands; ++i)
    all.start("job-" + std::to_string(i), "sleep 600");
  try {
    all.start("one-more", "true");
    FAIL() << "it was started";
  } catch (const p2p::Error& error) {
    EXPECT_EQ(error.code(), p2p::Errc::overloaded);
    EXPECT_NE(std::string(error.message()).find("8 job commands are already running on this node"),
              std::string::npos);
  }
}

TEST(ScriptCommand, a_script_saved_on_windows_gets_the_line_ends_of_linux) {
  EXPECT_EQ(as_linux_text("\xEF\xBB\xBF#!/bin/bash\r\nexit 0\r\n"), "#!/bin/bash\nexit 0\n");
  EXPECT_EQ(as_linux_text("echo 1\r\necho 2"), "echo 1\necho 2");
  for (const char* kept : {"", "echo 1", "echo 'a\r'\necho b\r\n", "\necho '\r'\n", "a\r"})
    EXPECT_EQ(as_linux_text(kept), kept);
}

TEST(ScriptCommand, runs_a_script_with_the_program_in_its_first_line) {
  EXPECT_EQ(script_command("echo", "/s", {"a b"}), (Words{"/bin/sh", "/s", "a b"}));
  EXPECT_EQ(script_command("#!/usr/bin/python3\nprint()", "/s", {}), (Words{"/usr/bin/python3", "/s"}));
  EXPECT_EQ(script_command("#! /usr/bin/env  -S python3 -u \r\n", "/s", {"x"}),
            (Words{"/usr/bin/env", "-S python3 -u", "/s", "x"}));
  EXPECT_EQ(script_command("#!", "/s", {}), (Words{"/bin/sh", "/s"}));
}

}  // namespace
}  // namespace system_service
