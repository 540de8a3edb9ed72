#include "base/processes/spawn.hpp"

#include <cerrno>
#include <csignal>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "base/files/unique_fd.hpp"

namespace p2p {
namespace {

int spawned_status(pid_t pid) {
  int status = 0;
  EXPECT_EQ(::waitpid(pid, &status, 0), pid);
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int spawned_script(const std::string& script, SpawnSpec spec = {}) {
  spec.arguments = {"/bin/sh", "-c", script};
  return spawned_status(spawn_program(spec).value());
}

TEST(Spawn, the_child_has_its_own_session_environment_and_directory) {
  EXPECT_EQ(spawned_script("set -- $(cat /proc/$$/stat); [ $6 = $$ ]"), 0);
  EXPECT_EQ(spawned_script("exit $A$HOME", {.environment = {"A=7"}}), 7);
  const UniqueFd folder(::open("/dev", O_PATH | O_CLOEXEC));
  EXPECT_EQ(spawned_script("[ . -ef /dev ]", {.directory_descriptor = folder.get()}), 0);
  EXPECT_EQ(spawned_script("[ . -ef /dev ]", {.directory = "/dev"}), 0);
}

TEST(Spawn, other_descriptors_are_passed_on_only_on_request) {
  const UniqueFd zero(::open("/dev/zero", O_RDONLY));
  const std::string has_it = "[ /dev/fd/" + std::to_string(zero.get()) + " -ef /dev/zero ]";
  EXPECT_EQ(spawned_script(has_it), 1);
  EXPECT_EQ(spawned_script(has_it, {.keeps_descriptors = true}), 0);
}

TEST(Spawn, a_source_may_have_the_number_of_another_stream) {
  const UniqueFd zero(::open("/dev/zero", O_RDONLY | O_CLOEXEC));
  EXPECT_EQ(
      spawned_script("cd /dev/fd && [ 0 -ef /dev/null ] && [ 1 -ef /dev/zero ] && [ 3 -ef /proc/$PPID/fd/1 ]",
                     {.streams = {-1, zero.get(), -1}, .descriptor_3 = STDOUT_FILENO}),
      0);
}

TEST(Spawn, signals_are_neither_ignored_nor_blocked_unless_the_mask_is_kept) {
  const auto handler = std::signal(SIGUSR1, SIG_IGN);
  sigset_t blocked, before;
  ::sigemptyset(&blocked);
  ::sigaddset(&blocked, SIGUSR1);
  ::pthread_sigmask(SIG_SETMASK, &blocked, &before);
  EXPECT_EQ(spawned_script("kill -USR1 $$"), 128 + SIGUSR1);
  for (const bool keeps : {false, true}) {
    const auto pid = spawn_program({.arguments = {"grep", "^SigBlk:.0*$", "/proc/self/status"},
                                    .searches_path = true,
                                    .keeps_signal_mask = keeps});
    EXPECT_EQ(spawned_status(pid.value()), keeps ? 1 : 0);
  }
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  std::signal(SIGUSR1, handler);
}

TEST(Spawn, a_searched_script_needs_no_interpreter_line_as_with_execvp) {
  const UniqueFd script(::memfd_create("script", MFD_CLOEXEC));
  ASSERT_EQ(::write(script.get(), "exit $1", 7), 7);
  SpawnSpec spec{.arguments = {"/proc/self/fd/3", "5"}};
  spec.descriptor_3 = script.get();
  EXPECT_EQ(spawn_program(spec).error().number, ENOEXEC);
  spec.searches_path = true;
  EXPECT_EQ(spawned_status(spawn_program(spec).value()), 5);
}

TEST(Spawn, a_failure_names_its_step_and_leaves_no_child) {
  using Step = SpawnFailure::Step;
  const auto fails = [](const SpawnSpec& spec, Step step, int number) {
    const auto pid = spawn_program(spec);
    return !pid && pid.error().step == step && pid.error().number == number;
  };
  EXPECT_TRUE(fails({.arguments = {"sh"}, .directory = "/dev"}, Step::exec, ENOENT));
  EXPECT_TRUE(fails({.arguments = {"/dev/null"}, .descriptor_3 = STDOUT_FILENO}, Step::exec, EACCES));
  EXPECT_TRUE(fails({.arguments = {"/bin/sh"}, .directory = "/dev/null"}, Step::directory, ENOTDIR));
  EXPECT_TRUE(fails({.arguments = {"/bin/sh"}, .descriptor_3 = 99'999}, Step::descriptors, EBADF));
  EXPECT_TRUE(
      fails({.arguments = {"/bin/sh"}, .prepare = [] { return ::chdir("") == 0; }}, Step::prepare, ENOENT));
  EXPECT_EQ(::waitpid(-1, nullptr, WNOHANG), -1);
}

TEST(Spawn, a_failed_child_that_is_kept_exits_with_status_127) {
  const auto pid = spawn_program({.arguments = {"/dev/null"}, .keeps_failed_child = true});
  ASSERT_FALSE(pid);
  EXPECT_EQ(spawned_status(pid.error().child), 127);
}

}  // namespace
}  // namespace p2p
