#include "exec/exec_process.hpp"

#include <cerrno>
#include <vector>

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file_io.hpp"

namespace p2p {
namespace {

/// Returns 0 or the number of the error.
int spawn_shell(pid_t& pid, std::string command_line, const LoginUser& user,
                const std::array<UniqueFd, 3>& streams) {
  posix_spawn_file_actions_t actions;
  posix_spawnattr_t attributes;
  (void)::posix_spawn_file_actions_init(&actions);
  (void)::posix_spawnattr_init(&attributes);
  for (std::size_t number = 0; number < streams.size(); ++number)
    (void)::posix_spawn_file_actions_adddup2(&actions, streams[number].get(), static_cast<int>(number));
  sigset_t all, none;
  sigfillset(&all);
  sigemptyset(&none);
  (void)::posix_spawnattr_setsigdefault(&attributes, &all);
  (void)::posix_spawnattr_setsigmask(&attributes, &none);
  (void)::posix_spawnattr_setflags(&attributes,
                                   POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK);
  std::vector<std::string> environment = user.environment;
  std::vector<char*> variables;
  variables.reserve(environment.size() + 1);
  for (std::string& variable : environment) variables.push_back(variable.data());
  variables.push_back(nullptr);
  std::string shell = "/bin/sh", option = "-c";
  const std::array<char*, 4> arguments{shell.data(), option.data(), command_line.data(), nullptr};
  const int error =
      ::posix_spawn(&pid, shell.c_str(), &actions, &attributes, arguments.data(), variables.data());
  (void)::posix_spawnattr_destroy(&attributes);
  (void)::posix_spawn_file_actions_destroy(&actions);
  return error;
}

}  // namespace

Result<ExecProcess> ExecProcess::start(const std::string& command_line, const LoginUser& user) {
  ExecProcess process;
  std::array<UniqueFd, 3> its_streams;
  for (std::size_t number = 0; number < its_streams.size(); ++number) {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) return system_failure("the command", "creating a pipe");
    UniqueFd& ours = number == 0 ? process.input : process.outputs[number - 1];
    ours.reset(ends[number == 0 ? 1 : 0]);
    its_streams[number].reset(ends[number == 0 ? 0 : 1]);
    (void)::fcntl(ours.get(), F_SETFL, O_NONBLOCK);
  }
  if (::chdir(user.home.c_str()) != 0) (void)!::chdir("/");
  const int error = spawn_shell(process.pid_, command_line, user, its_streams);
  (void)!::chdir("/");  // so that a waiting task does not keep a file system busy
  errno = error;
  if (error != 0) return system_failure("/bin/sh", "starting");
  return process;
}

std::optional<int> ExecProcess::exit_status() {
  if (int status = 0; !status_ && ::waitpid(pid_, &status, WNOHANG) == pid_)
    status_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  return status_;
}

void ExecProcess::kill() const {
  if (!status_) (void)::kill(-pid_, SIGKILL);
}

}  // namespace p2p
