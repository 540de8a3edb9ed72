#include "cli/process_1.hpp"

#include <csignal>
#include <string>

#include <gtest/gtest.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

namespace p2p {
namespace {

/// The exit code of a process that gets the orphans below it, like process 1, and supervises `sh -c script`.
int code_under_supervision(const char* script) {
  const pid_t supervisor = ::fork();
  if (supervisor == 0) {
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);
    sigset_t all, before;
    ::sigfillset(&all);
    ::sigprocmask(SIG_BLOCK, &all, &before);
    const pid_t child = ::fork();
    if (child > 0) ::_exit(supervise(child));
    ::sigprocmask(SIG_SETMASK, &before, nullptr);
    ::execl("/bin/sh", "sh", "-c", script, nullptr);
    ::_exit(127);
  }
  int status = 0;
  EXPECT_EQ(::waitpid(supervisor, &status, 0), supervisor);
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

TEST(Process1, reaps_orphans) {
  // The inner shell ends at once, so that `true` is an orphan. Its folder in /proc goes when it is reaped.
  EXPECT_EQ(
      code_under_supervision("orphan=$(sh -c 'true >/dev/null & echo $!')\n"
                             "for i in $(seq 2000); do [ -e /proc/$orphan ] || exit 7; sleep 0.01; done"),
      7);
}

TEST(Process1, passes_signals_on) {
  EXPECT_EQ(code_under_supervision("trap 'exit 9' TERM; kill -TERM $PPID; while :; do sleep 0.01; done"), 9);
}

TEST(Process1, ends_with_the_code_or_signal_of_its_child) {
  EXPECT_EQ(code_under_supervision("exit 3"), 3);
  EXPECT_EQ(code_under_supervision("kill -KILL $$"), 128 + SIGKILL);
}

}  // namespace
}  // namespace p2p
