#include "cli/process_1.hpp"

#include <csignal>
#include <optional>

#include <sys/wait.h>
#include <unistd.h>

namespace p2p {
namespace {

/// All but those that report a fault of this process itself.
sigset_t signals_to_pass_on() {
  sigset_t signals;
  ::sigfillset(&signals);
  for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP, SIGSYS})
    ::sigdelset(&signals, fault);
  return signals;
}

/// A key such as Ctrl-C sends its signal to the whole foreground group: the child has it already, and would take
/// a second one for a second key. A hangup reaches process 1 only.
bool is_from_keyboard(const siginfo_t& info) { return info.si_code == SI_KERNEL && info.si_signo != SIGHUP; }

/// The exit code of `child` if it is among the processes that have ended.
std::optional<int> reap_ended(pid_t child) {
  int status = 0;
  for (;;) {
    const pid_t ended = ::waitpid(-1, &status, WNOHANG);
    if (ended <= 0) return std::nullopt;
    if (ended == child) return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  }
}

}  // namespace

int supervise(pid_t child) {
  const sigset_t signals = signals_to_pass_on();
  for (;;) {
    siginfo_t info{};
    const int number = ::sigwaitinfo(&signals, &info);
    if (number == SIGCHLD) {
      if (const std::optional<int> code = reap_ended(child)) return *code;
    } else if (number > 0 && !is_from_keyboard(info)) {
      ::kill(child, number);
    }
  }
}

void leave_process_1() {
  if (::getpid() != 1) return;
  const sigset_t signals = signals_to_pass_on();
  sigset_t before;
  ::sigprocmask(SIG_BLOCK, &signals, &before);  // none is lost before the child can take it
  const pid_t child = ::fork();
  if (child > 0) ::_exit(supervise(child));
  ::sigprocmask(SIG_SETMASK, &before,
                nullptr);  // in the child, or without one if the machine has no process left
}

}  // namespace p2p
