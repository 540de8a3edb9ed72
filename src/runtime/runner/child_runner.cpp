#include "runner/child_runner.hpp"

#include <array>

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#include "base/files/file_io.hpp"
#include "net/sockets/try_connect_unix.hpp"
#include "runner/descendants.hpp"
#include "runner/program_host.hpp"

namespace p2p {
namespace {

int shell_status(int status) { return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status); }

int guard_host(pid_t host, const sigset_t& signals, const ProgramPlace& place) {
  int status = 0;
  while (::waitpid(host, &status, WNOHANG) == 0)
    if (::sigwaitinfo(&signals, nullptr) == SIGTERM) ::kill(host, SIGTERM);
  kill_descendants();
  place.remove_secrets();
  if (WIFSIGNALED(status)) ::raise(WTERMSIG(status));
  return shell_status(status);
}

Result<int> host_program(pid_t guard, const sigset_t& handled, const ProgramPlace& place,
                         const std::string& socket) {
  // The node kills the guard's whole process group. SIGCONT also reaches a stopped process.
  const UniqueFd signals(::signalfd(-1, &handled, SFD_CLOEXEC | SFD_NONBLOCK));
  if (!signals || ::setsid() < 0 || ::prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 ||
      ::prctl(PR_SET_PDEATHSIG, SIGCONT) != 0)
    return system_failure("process", "setup");
  if (::getppid() != guard) return 1;
  Result<UniqueFd> node = try_connect_unix(socket);
  if (!node) return fail(node.error());
  const SystemClock clock;
  Loop loop(clock, nullptr);
  int result = 0;
  ProgramHost host(loop, place, [&](int status) {
    result = shell_status(status);
    loop.stop();
  });
  const FdWatch watch(loop, signals.get(), [&] {
    signalfd_siginfo received{};
    if (::read(signals.get(), &received, sizeof received) > 0 && received.ssi_signo == SIGTERM) host.stop();
    if (::getppid() != guard) host.kill();
    host.reap();
  });
  const auto copy = [](int stream) { return UniqueFd(::fcntl(stream, F_DUPFD_CLOEXEC, 0)); };
  host.attach(*std::move(node), place.variables()["P2P_TOKEN"], {copy(STDOUT_FILENO), copy(STDERR_FILENO)});
  loop.run();
  ::prctl(PR_SET_PDEATHSIG, 0);  // SIGCONT would cancel the stop that LeakSanitizer waits for at exit
  return result;
}

}  // namespace

Result<int> run_as_child(const std::string& directory, const std::string& socket) {
  // Beside the program's copy of its files, where the node also cleans up after a power cut.
  ProgramPlace place{directory, directory + ".secrets-" + std::to_string(::getpid())};
  for (char* const* variable = environ; *variable != nullptr; ++variable)
    place.environment.emplace_back(*variable);
  sigset_t handled;
  ::sigemptyset(&handled);
  for (const int number : {SIGCHLD, SIGTERM, SIGCONT, SIGUSR1}) ::sigaddset(&handled, number);
  ::pthread_sigmask(SIG_BLOCK, &handled, nullptr);
  if (::prctl(PR_SET_CHILD_SUBREAPER, 1) != 0) return system_failure("process", "prctl");
  const pid_t guard = ::getpid(), host = ::fork();
  if (host < 0) return system_failure("process", "fork");
  return host == 0 ? host_program(guard, handled, place, socket) : guard_host(host, handled, place);
}

/// The node waits only for the first process, and then kills its group. So that waits until the second has left the group.
Result<void> leave_node() {
  std::array<int, 2> has_left{};
  if (::pipe2(has_left.data(), O_CLOEXEC) != 0) return system_failure("process", "pipe");
  const pid_t child = ::fork();
  if (child < 0) return system_failure("process", "fork");
  if (child == 0) (void)::setsid();
  ::close(has_left[1]);
  if (char nothing = 0; child > 0) ::_exit(static_cast<int>(::read(has_left[0], &nothing, 1)));
  ::close(has_left[0]);
  return {};
}

}  // namespace p2p
