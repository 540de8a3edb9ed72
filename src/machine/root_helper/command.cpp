#include "root_helper/command.hpp"

#include <cerrno>
#include <filesystem>

#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#include "base/processes/spawn.hpp"
#include "root_helper/variables.hpp"
#include "root_helper/working_folder.hpp"

namespace p2p::root_helper {
namespace {

constexpr int grace_ms = 2000;

/// Makes this process the parent of orphaned descendants too.
UniqueFd watch_children() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGCHLD);
  if (::prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 || ::pthread_sigmask(SIG_BLOCK, &signals, nullptr) != 0)
    return {};
  return UniqueFd(::signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK));
}

Outcome<pid_t> spawn(const Request& request, const Descriptors& descriptors, int folder) {
  // A program that trusts PWD must not take the machine's /tmp for its working directory.
  std::vector<std::string> variables = request.variables;
  std::error_code error;
  const std::string real = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(folder), error);
  if (real != request.folder) variables.insert(variables.begin(), "PWD=" + real);
  const auto pid =
      spawn_program({.arguments = request.command,
                     .environment = command_variables(own_variables(), variables),
                     .searches_path = true,
                     .streams = {descriptors[0].get(), descriptors[1].get(), descriptors[2].get()},
                     .keeps_descriptors = true,
                     .directory_descriptor = folder});
  if (pid) return *pid;
  errno = pid.error().number;
  return errno_failure(in_quotes(request.command.front()));
}

/// Reaps the children that have ended. Returns the command's status if it is among them.
std::optional<int> reap(const RunningCommand& command) {
  signalfd_siginfo taken{};
  while (::read(command.child_ended.get(), &taken, sizeof taken) > 0) continue;
  int status = 0;
  for (pid_t pid = 0; (pid = ::waitpid(-1, &status, WNOHANG)) > 0;)
    if (pid == command.pid) return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  return std::nullopt;
}

}  // namespace

Outcome<RunningCommand> start_command(const Request& request, const Descriptors& descriptors) {
  Outcome<UniqueFd> folder = open_real_folder(request.folder, descriptors[folder_descriptor].get());
  if (!folder) return std::unexpected(folder.error());
  UniqueFd child_ended = watch_children();
  if (!child_ended) return errno_failure("watching child processes");
  const Outcome<pid_t> pid = spawn(request, descriptors, folder->get());
  if (!pid) return std::unexpected(pid.error());
  return RunningCommand{*pid, std::move(child_ended), *std::move(folder)};
}

std::optional<int> wait_for_command(const RunningCommand& command, int connection) {
  std::array<pollfd, 2> events{{{connection, 0, 0}, {command.child_ended.get(), POLLIN, 0}}};
  while (events[0].revents == 0) {
    (void)::poll(events.data(), events.size(), -1);
    if (const std::optional<int> status = reap(command)) return status;
  }
  return std::nullopt;
}

/// The command is not reaped, so its pid cannot name another process group in the meantime.
void stop_command(const RunningCommand& command) {
  constexpr int step_ms = 10;
  (void)::killpg(command.pid, SIGTERM);
  siginfo_t ended{};
  for (int waited = 0; waited < grace_ms && ended.si_pid == 0; waited += step_ms) {
    (void)::poll(nullptr, 0, step_ms);
    (void)::waitid(P_PID, static_cast<id_t>(command.pid), &ended, WEXITED | WNOHANG | WNOWAIT);
  }
  (void)::killpg(command.pid, SIGKILL);
}

void wait_for_descendants() {
  while (::wait(nullptr) > 0 || errno == EINTR) continue;
}

}  // namespace p2p::root_helper
